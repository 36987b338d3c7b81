// Requests to the member that served the page. The token lives in sessionStorage and travels only
// in a header, so the event stream is read with fetch(): EventSource cannot send headers.

const TOKEN_KEY = 'fettle.token';
const READ_MS = 7000;
const PING_MS = 5000;
const WRITE_MS = 30000;
const STREAM_SILENCE_MS = 35000; // the member sends a heartbeat every 15 s
const STREAM_LINE_MAX = 1 << 20;

export const token = {
  get: () => sessionStorage.getItem(TOKEN_KEY),
  set: (value) => sessionStorage.setItem(TOKEN_KEY, value),
  forget: () => sessionStorage.removeItem(TOKEN_KEY),
};

/** Throws an Error with `status` for an answer that is not 2xx, and without it for no answer. */
async function ask(path, options) {
  const headers = { ...options.headers };
  if (token.get()) headers.authorization = `Bearer ${token.get()}`;
  const answer = await fetch(`v1/${path}`, { ...options, headers, redirect: 'error' });
  if (answer.ok) return answer;
  const body = await answer.json().catch(() => null);
  const message = body?.error?.message ?? `HTTP status ${answer.status}`;
  throw Object.assign(new Error(message), { status: answer.status });
}

export async function read(path, stale = false) {
  const query = stale ? `${path.includes('?') ? '&' : '?'}consistency=stale&view=own` : '';
  return (await ask(path + query, { signal: AbortSignal.timeout(READ_MS) })).json();
}

/** Throws unless the member responds at all. It costs the member nothing, unlike a read. */
export const ping = () => fetch('healthz', { signal: AbortSignal.timeout(PING_MS), redirect: 'error' });

export async function write(path, body, key) {
  const answer = await ask(path, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'idempotency-key': key },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(WRITE_MS),
  });
  return answer.json();
}

/** Reads events until the stream ends, falls silent, or the AbortController `end` is used. */
export async function listen(end, { opened, event }) {
  const watch = () => setTimeout(() => end.abort(), STREAM_SILENCE_MS);
  let silence = watch();
  try {
    const answer = await ask('events', { signal: end.signal });
    const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
    opened();
    for (let rest = ''; rest.length < STREAM_LINE_MAX; ) {
      const { done, value } = await reader.read();
      if (done) return;
      clearTimeout(silence);
      silence = watch();
      const lines = (rest + value).split('\n');
      rest = lines.pop();
      for (const line of lines) if (line.startsWith('data:')) event(JSON.parse(line.slice(5)));
    }
  } finally {
    clearTimeout(silence);
    end.abort();
  }
}
