// Where balancers.sh has put Traefik, LiteLLM, Caddy and the benchmarks' peers, and how LiteLLM stays offline.
'use strict';

const fs = require('node:fs');
const path = require('node:path');

const FOLDER = process.env.FETTLE_BALANCERS_DIR || path.join(__dirname, '../../build/balancers');

const linkTo = (name) => path.join(FOLDER, 'bin', name);
const programOf = (name) => fs.realpathSync(linkTo(name));

/** Why the program cannot run here; false if it can. Fits the option `skip` of a test. */
function unavailable(name) {
  if (fs.existsSync(linkTo(name))) return false;
  return `needs ${name}: put it, micromamba or conda into PATH and run ./dev balancers`;
}

/** The same for a peer of the benchmarks. Without a name it is false. */
const missingPeer = (name) => Boolean(name && unavailable(name)) && `${name} is not installed: run ./dev balancers --peers`;

/** LiteLLM's environment, so that it downloads nothing. */
const LITELLM_OFFLINE = ['MODEL_COST_MAP', 'ANTHROPIC_BETA_HEADERS', 'BLOG_POSTS', 'POLICY_TEMPLATES', 'AUTOROUTER_PRESETS']
  .map((name) => `LITELLM_LOCAL_${name}=True`).concat('HF_HUB_OFFLINE=1', 'LITELLM_MODE=PRODUCTION');

module.exports = { LITELLM_OFFLINE, missingPeer, programOf, unavailable };
