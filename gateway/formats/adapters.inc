// Each Api, and the function that returns its adapter. The proof takes them in this order.
FETTLE_ADAPTER(Chat, chat_adapter)
FETTLE_ADAPTER(Completions, completions_adapter)
FETTLE_ADAPTER(Messages, messages_adapter)
FETTLE_ADAPTER(Responses, responses_adapter)
FETTLE_ADAPTER(OllamaChat, ollama_chat_adapter)
FETTLE_ADAPTER(OllamaGenerate, ollama_generate_adapter)
FETTLE_ADAPTER(LlamaCompletion, llama_completion_adapter)
FETTLE_ADAPTER(Other, other_adapter)
