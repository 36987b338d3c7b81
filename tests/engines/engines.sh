#!/usr/bin/env bash
# `./dev engines`: gets the real llama.cpp, Ollama and vLLM, and models for them. The programs
# are linked into build/engines/bin, where the trial and the tests look. docs/dev/testing.md explains it.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
folder=${FETTLE_ENGINES_DIR:-$here/../../build/engines}
readonly install_seconds=900

declare -A program=([llamacpp]=llama-server [ollama]=ollama [vllm]=vllm)
declare -A package=([llamacpp]=llama.cpp [ollama]=ollama)
declare -A version=([llamacpp]=9222 [ollama]=0.24.0) # as in docs/guide/engines.md

usage() {
  cat >&2 <<'TEXT'
usage: ./dev engines [--only llamacpp|ollama|vllm|trained|sdk|agents|services] [--from-path] [--if-possible] [--record]
       ./dev engines --newest [--llamacpp PROGRAM] [--ollama PROGRAM] [--record]
  --only NAME     this engine alone; trained: the trained models for llama.cpp and Ollama;
                  sdk: OpenAI's Python SDK; agents: coding agents and SDKs for Node.js;
                  services: six servers that are no chat engines
  --from-path     use llama-server and ollama from PATH, even where conda-forge is available
  --if-possible   exit with 0 also if an engine is not available
  --record        record the captures in tests/probes/engines/ from the real programs
  --newest        a second pair of engines, for tests that run with FETTLE_NEWEST=1: the programs
                  that you name; without one, llama.cpp comes from Debian testing
TEXT
  exit "$1"
}

say() { echo "engines: $*" >&2; }

# install NAME MATCH: the CPU build of the package that fits MATCH.
install() {
  local name=$1 match=$2 manager
  for manager in micromamba conda; do
    command -v "$manager" >/dev/null || continue
    say "installing $match from conda-forge with $manager"
    rm -rf "${folder:?}/$name"
    if timeout "$install_seconds" "$manager" create --yes --quiet --prefix "$folder/$name" \
      --override-channels --channel conda-forge "$match=cpu*" >"$folder/$name.log" 2>&1; then
      return 0
    fi
    say "$manager could not install $match; see $folder/$name.log"
  done
  return 1
}

# The version that was tried, or the newest one on a platform that lacks it.
from_conda_forge() {
  local name=$1 wanted=${package[$1]}=${version[$1]}
  if [ "$(cat "$folder/$name/wanted" 2>/dev/null)" != "$wanted" ]; then
    install "$name" "$wanted" || install "$name" "${package[$name]}=*" || return 1
    echo "$wanted" >"$folder/$name/wanted"
  fi
  ln -sfn "../$name/bin/${program[$name]}" "$folder/bin/${program[$name]}"
}

from_path() {
  local found
  found=$(command -v "${program[$1]}") || return 1
  ln -sfn "$(realpath "$found")" "$folder/bin/${program[$1]}"
}

get() {
  local name=$1
  if [ "$name" = vllm ]; then
    "$here/vllm/install.sh" "$folder" && ln -sfn ../vllm/env/bin/vllm "$folder/bin/vllm"
  elif [ "$only_path" = yes ]; then
    from_path "$name"
  else
    # A link to a program outside stays: --from-path made it.
    [[ -x $folder/bin/${program[$name]} && $(readlink "$folder/bin/${program[$name]}") == /* ]] ||
      from_conda_forge "$name" || from_path "$name"
  fi
}

# The programs of an earlier call stay, unless others are named.
get_newest() {
  local name link available=()
  mkdir -p "$folder/newest/bin"
  for name in llamacpp ollama; do
    link=$folder/newest/bin/${program[$name]}
    if [ -n "${named[$name]:-}" ]; then
      ln -sfn "${named[$name]}" "$link"
    elif [[ $name == llamacpp && ! -x $link ]]; then
      "$here/debian_llamacpp.sh" "$folder/newest/llamacpp"
      ln -sfn ../llamacpp/bin/llama-server "$link"
    fi
    if [ -x "$link" ]; then
      available+=("$name")
      say "the newest $name is $(realpath "$link")"
    else
      say "the tests of the newest $name are skipped until you name it with --$name PROGRAM"
    fi
  done
  [ "$record" = no ] || FETTLE_NEWEST=1 FETTLE_ENGINES_DIR=$folder node "$here/record.js" "${available[@]}"
}

declare -A named=()
names=()
only_path=no optional=no record=no newest=no
while [ $# -gt 0 ]; do
  case $1 in
    --only)
      [[ ${2:-} =~ ^(llamacpp|ollama|vllm|trained|sdk|agents|services)$ ]] || {
        say "'${2:-}' cannot be installed (expected llamacpp, ollama, vllm, trained, sdk, agents or services)"
        exit 2
      }
      names=("$2")
      shift
      ;;
    --llamacpp | --ollama)
      [[ -f ${2:-} && -x $2 ]] || {
        say "$1 needs the path of a program, and '${2:-}' is none"
        exit 2
      }
      named[${1#--}]=$(realpath "$2")
      shift
      ;;
    --newest) newest=yes ;;
    --from-path) only_path=yes ;;
    --if-possible) optional=yes ;;
    --record) record=yes ;;
    --help) usage 0 ;;
    *) usage 2 ;;
  esac
  shift
done
if [ "$newest" = yes ]; then
  [[ ${#names[@]} == 0 && $only_path == no && $optional == no ]] || usage 2
  get_newest
  exit
fi
[ "${#named[@]}" = 0 ] || usage 2
if [ "${#names[@]}" = 0 ]; then
  names=(llamacpp ollama)
  [ "$only_path" = yes ] || names+=(vllm trained sdk agents services)
elif [[ $only_path == yes && ${names[0]} == vllm ]]; then
  say "--from-path does not apply to vllm: the plug-in that runs it on a CPU fits only one version"
  exit 2
fi

mkdir -p "$folder/bin"
folder=$(cd "$folder" && pwd)
available=() missing=no
for name in "${names[@]}"; do
  if [ "$name" = trained ]; then
    FETTLE_ENGINES_DIR=$folder "$here/trained/models.sh" || missing=yes
  elif [ "$name" = sdk ]; then
    "$here/gateway/install.sh" "$folder" || missing=yes
  elif [ "$name" = agents ]; then
    "$here/agents/install.sh" "$folder" || missing=yes
  elif [ "$name" = services ]; then
    "$here/services/install.sh" "$folder" || missing=yes
  elif get "$name"; then
    available+=("$name")
    say "$name is $(realpath "$folder/bin/${program[$name]}")"
  elif [ "$name" = vllm ]; then
    missing=yes
    say "$name is not available, so its tests are skipped"
  else
    missing=yes
    say "$name is not available, so its tests are skipped. To get it, put micromamba, conda or" \
      "${program[$name]} into PATH and run ./dev engines"
  fi
done

if [ "${#available[@]}" -gt 0 ]; then
  node "$here/tiny_model.js" "$folder/tiny.gguf"
  node "$here/tiny_model.js" "$folder/tiny-embeddings.gguf" --embeds
  [ "$record" = no ] || FETTLE_ENGINES_DIR=$folder node "$here/record.js" "${available[@]}"
fi
[ "$optional" = yes ] || [ "$missing" = no ]
