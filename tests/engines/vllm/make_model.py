"""make_model.py FOLDER: writes a tiny Llama with a tokenizer and a chat template.

It stands in for the trained model where huggingface.co cannot be reached. At temperature 0 it
recites TEXT in a circle, whatever it is asked. Its layers are random and do count, so the
probabilities depend on the whole prompt, on the KV cache and on every weight.
"""
import sys
from pydoc_data.topics import topics  # English that every Python has, for the tokenizer

import torch
from tokenizers import Tokenizer, decoders, models, pre_tokenizers, trainers
from transformers import LlamaConfig, LlamaForCausalLM, PreTrainedTokenizerFast

# No word may occur twice.
TEXT = (" Our keeper walks down every morning past quiet boats while gulls wheel above wet stones"
        " and fishermen mend their torn nets beside small fires until warm bread arrives from town"
        " where bakers sing about distant islands lost under winter storms long before anyone"
        " built this harbour")
CHAT_TEMPLATE = ("{% for m in messages %}<turn>{{ m['role'] }}\n{{ m['content'] }}</s>{% endfor %}"
                 "{% if add_generation_prompt %}<turn>assistant\n{% endif %}")
WIDTH = 128
LEAD = 14.0  # of the next word's logit
SHARES = (1.0, 0.72, 0.68, 0.64)  # of LEAD: the words after the next are likely too


def make_tokenizer() -> PreTrainedTokenizerFast:
    bpe = Tokenizer(models.BPE())
    bpe.pre_tokenizer = pre_tokenizers.ByteLevel(add_prefix_space=False)
    bpe.decoder = decoders.ByteLevel()
    trainer = trainers.BpeTrainer(vocab_size=2048, show_progress=False,
                                  initial_alphabet=pre_tokenizers.ByteLevel.alphabet())
    bpe.train_from_iterator([topics[name] for name in sorted(topics)] + [TEXT] * 500, trainer)
    bpe.add_special_tokens(["<s>", "</s>", "<turn>"])
    return PreTrainedTokenizerFast(tokenizer_object=bpe, bos_token="<s>", eos_token="</s>",
                                   chat_template=CHAT_TEMPLATE)


@torch.no_grad()
def make_model(tokenizer: PreTrainedTokenizerFast) -> LlamaForCausalLM:
    words = tokenizer.encode(TEXT)
    assert len(set(words)) == len(TEXT.split()), "each word must be one token of its own"
    torch.manual_seed(0)
    model = LlamaForCausalLM(LlamaConfig(
        vocab_size=len(tokenizer), hidden_size=WIDTH, intermediate_size=256, num_hidden_layers=2,
        num_attention_heads=4, num_key_value_heads=2, max_position_embeddings=8192,
        initializer_range=0.055, bos_token_id=tokenizer.bos_token_id,
        eos_token_id=tokenizer.eos_token_id))
    # A direction for each word, and the last one for all other tokens.
    own = torch.linalg.qr(torch.randn(WIDTH, WIDTH))[0]
    embedding, head = model.model.embed_tokens.weight, model.lm_head.weight
    embedding.copy_(0.4 * torch.randn_like(embedding) + own[-1] * WIDTH ** 0.5)
    embedding[words] = own[:len(words)] * WIDTH ** 0.5
    for ahead, share in enumerate(SHARES):
        pull = share * LEAD / WIDTH ** 0.5
        head[words[ahead]] += pull * own[-1]
        for index in range(len(words)):
            head[words[(index + 1 + ahead) % len(words)]] += pull * own[index]
    return model


def main(folder: str) -> None:
    tokenizer = make_tokenizer()
    make_model(tokenizer).save_pretrained(folder)
    tokenizer.save_pretrained(folder)


if __name__ == "__main__":
    main(sys.argv[1])
