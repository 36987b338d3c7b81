# Completion for bash. Made by: fettle completion bash
_fettle() {
  local -A next=(
    ['fettle']='ack alert apply approve cancel completion diff doctor drain drill events freeze incidents init isolate kv maintain maintenance member members nodes release resolve restart restore resume retry rollback rollout run runs schema silence slo snapshot spec status test unfreeze validate why'
    ['fettle ack']='@none'
    ['fettle alert']='test'
    ['fettle alert test']='@none'
    ['fettle apply']='@none'
    ['fettle approve']='@none'
    ['fettle cancel']='@none'
    ['fettle completion']='bash'
    ['fettle diff']='@none'
    ['fettle doctor']='@none'
    ['fettle drain']='@nodes'
    ['fettle drill']='list report start stop'
    ['fettle drill list']='@none'
    ['fettle drill report']='@none'
    ['fettle drill start']='@none'
    ['fettle drill stop']='@none'
    ['fettle events']='@none'
    ['fettle freeze']='@none'
    ['fettle incidents']='@none'
    ['fettle init']='tls'
    ['fettle init tls']='@none'
    ['fettle isolate']='@nodes'
    ['fettle kv']='delete get lock put watch'
    ['fettle kv delete']='@none'
    ['fettle kv get']='@none'
    ['fettle kv lock']='@none'
    ['fettle kv put']='@none'
    ['fettle kv watch']='@none'
    ['fettle maintain']='@nodes'
    ['fettle maintenance']='list'
    ['fettle maintenance list']='@none'
    ['fettle member']='add promote remove transfer'
    ['fettle member add']='@none'
    ['fettle member promote']='@none'
    ['fettle member remove']='@none'
    ['fettle member transfer']='@none'
    ['fettle members']='@none'
    ['fettle nodes']='@nodes'
    ['fettle release']='@none'
    ['fettle resolve']='@none'
    ['fettle restart']='@none'
    ['fettle restore']='@nodes'
    ['fettle resume']='@none'
    ['fettle retry']='@none'
    ['fettle rollback']='@none'
    ['fettle rollout']='abort pause resume start status'
    ['fettle rollout abort']='@none'
    ['fettle rollout pause']='@none'
    ['fettle rollout resume']='@none'
    ['fettle rollout start']='@none'
    ['fettle rollout status']='@none'
    ['fettle run']='@none'
    ['fettle runs']='@none'
    ['fettle schema']='@none'
    ['fettle silence']='add list remove'
    ['fettle silence add']='@none'
    ['fettle silence list']='@none'
    ['fettle silence remove']='@none'
    ['fettle slo']='@none'
    ['fettle snapshot']='inspect restore save'
    ['fettle snapshot inspect']='@files'
    ['fettle snapshot restore']='@files'
    ['fettle snapshot save']='@files'
    ['fettle spec']='@none'
    ['fettle status']='@none'
    ['fettle test']='@files'
    ['fettle unfreeze']='@none'
    ['fettle validate']='@none'
    ['fettle why']='@nodes'
  )
  local -A options=(
    ['fettle']='-h --help --socket --server --output --version'
    ['fettle ack']='--reason'
    ['fettle apply']='-f --file --prune --force --dry-run'
    ['fettle approve']='--reason --no-wait'
    ['fettle cancel']='--reason --no-wait'
    ['fettle diff']='-f --file'
    ['fettle doctor']='--through'
    ['fettle drain']='--reason --no-wait --timeout'
    ['fettle drill report']='--follow'
    ['fettle drill start']='--reason --node --no-wait'
    ['fettle drill stop']='--reason'
    ['fettle events']='--follow --since'
    ['fettle freeze']='--for --reason --service'
    ['fettle init tls']='--cluster --member --agent --out'
    ['fettle isolate']='--reason --no-wait --force --for'
    ['fettle kv delete']='--if-revision'
    ['fettle kv lock']='--ttl --wait'
    ['fettle kv put']='--if-revision'
    ['fettle kv watch']='--since'
    ['fettle maintain']='--reason --no-wait --for'
    ['fettle member add']='--address --role --no-wait'
    ['fettle release']='--dry-run --keep --config --data-dir'
    ['fettle resolve']='--reason'
    ['fettle restart']='--reason --force --no-wait'
    ['fettle restore']='--reason --no-wait --force'
    ['fettle resume']='--reason --no-wait'
    ['fettle retry']='--reason --no-wait'
    ['fettle rollback']='--reason --prune --force --dry-run'
    ['fettle rollout abort']='--reason'
    ['fettle rollout pause']='--reason'
    ['fettle rollout resume']='--reason'
    ['fettle rollout start']='--reason --force --no-wait'
    ['fettle rollout status']='--follow'
    ['fettle run']='--node --reason --no-wait --dry-run'
    ['fettle silence add']='--for --reason'
    ['fettle slo']='--window'
    ['fettle spec']='--revision --history'
    ['fettle status']='--check'
    ['fettle test']='--timeline'
    ['fettle unfreeze']='--service'
    ['fettle validate']='-f --file --syntax'
  )
  local -A values=(
    ['fettle --socket']='@files'
    ['fettle --server']='@none'
    ['fettle --output']='table json yaml markdown'
    ['fettle ack --reason']='@none'
    ['fettle apply -f']='@files'
    ['fettle apply --file']='@files'
    ['fettle apply --force']='restore abandon'
    ['fettle approve --reason']='@none'
    ['fettle cancel --reason']='@none'
    ['fettle diff -f']='@files'
    ['fettle diff --file']='@files'
    ['fettle doctor --through']='@none'
    ['fettle drain --reason']='@none'
    ['fettle drain --timeout']='@none'
    ['fettle drill start --reason']='@none'
    ['fettle drill start --node']='@nodes'
    ['fettle drill stop --reason']='@none'
    ['fettle events --since']='@none'
    ['fettle freeze --for']='@none'
    ['fettle freeze --reason']='@none'
    ['fettle freeze --service']='@none'
    ['fettle init tls --cluster']='@none'
    ['fettle init tls --member']='@none'
    ['fettle init tls --agent']='@none'
    ['fettle init tls --out']='@files'
    ['fettle isolate --reason']='@none'
    ['fettle isolate --for']='@none'
    ['fettle kv delete --if-revision']='@none'
    ['fettle kv lock --ttl']='@none'
    ['fettle kv lock --wait']='@none'
    ['fettle kv put --if-revision']='@none'
    ['fettle kv watch --since']='@none'
    ['fettle maintain --reason']='@none'
    ['fettle maintain --for']='@none'
    ['fettle member add --address']='@none'
    ['fettle member add --role']='@none'
    ['fettle release --keep']='@none'
    ['fettle release --config']='@files'
    ['fettle release --data-dir']='@files'
    ['fettle resolve --reason']='@none'
    ['fettle restart --reason']='@none'
    ['fettle restore --reason']='@none'
    ['fettle resume --reason']='@none'
    ['fettle retry --reason']='@none'
    ['fettle rollback --reason']='@none'
    ['fettle rollback --force']='restore abandon'
    ['fettle rollout abort --reason']='@none'
    ['fettle rollout pause --reason']='@none'
    ['fettle rollout resume --reason']='@none'
    ['fettle rollout start --reason']='@none'
    ['fettle run --node']='@nodes'
    ['fettle run --reason']='@none'
    ['fettle silence add --for']='@none'
    ['fettle silence add --reason']='@none'
    ['fettle slo --window']='@none'
    ['fettle spec --revision']='@none'
    ['fettle unfreeze --service']='@none'
    ['fettle validate -f']='@files'
    ['fettle validate --file']='@files'
  )
  local path=fettle word value='' i
  local current=${COMP_WORDS[COMP_CWORD]} offered=() where=()
  for ((i = 1; i < COMP_CWORD; i++)); do
    word=${COMP_WORDS[i]}
    if [[ $word == = ]]; then
      continue
    elif [[ -n $value ]]; then
      [[ ${COMP_WORDS[i - 1]} != --socket ]] || where=(--socket "$word")
      value=''
    elif [[ $word == -* ]]; then
      value=${values["$path $word"]-${values["fettle $word"]-}}
    elif [[ -n ${next["$path $word"]-} ]]; then
      path+=" $word"
    fi
  done
  [[ $current != = ]] || current=''
  if [[ -z $value && $current == -* ]]; then
    value=${options[fettle]}
    [[ $path == fettle ]] || value+=" ${options[$path]-}"
  fi
  value=${value:-${next[$path]}}
  COMPREPLY=()
  case $value in
    @none) ;;
    @files) compopt -o default 2>/dev/null ;;
    @nodes)
      mapfile -t offered < <(timeout 2 "$1" "${where[@]}" nodes 2>/dev/null |
        sed -nE '2,$s/^([[:alnum:]._-]+) .*/\1/p')
      ;;
    *) read -ra offered <<<"$value" ;;
  esac
  for word in "${offered[@]}"; do
    [[ $word != "$current"* ]] || COMPREPLY+=("$word")
  done
}
complete -F _fettle fettle
