// The cases of the bench 'heal': what happens to one of three model servers. `fault` is a script
// for the shell of its host, which gets the server's port and process.
//   seconds      how long each set-up has to mend it
//   pages_most   how many messages about the fault Fettle may send
'use strict';

const KILL = 'kill -KILL "$2"; while kill -0 "$2" 2>/dev/null; do sleep 0.01; done';

const CASES = {
  kill: {
    tells: 'the engine is killed (kill -9)',
    seconds: 90,
    pages_most: 0,
    fault: KILL,
  },
  hang: {
    tells: 'the engine hangs: /health is green, completions never end',
    seconds: 90,
    pages_most: 0,
    fault: `curl -sf -o /dev/null -d '{"hang":true}' "http://127.0.0.1:$1/fault"`,
  },
  crash_loop: {
    tells: 'the engine is killed, and ends 6 s after its next two starts',
    seconds: 150,
    pages_most: 1, // people are told of the third crash: docs/dev/rules.md
    fault: `echo 2 >"/tmp/crashes-$1"; ${KILL}`,
  },
};

module.exports = { CASES };
