/** Watches the keys of a store with `fetch`, for cases where `EventSource` is not suitable. */

/** The statuses that no retry cures, such as 401 for a wrong token. */
const WRONG_SETUP = [400, 401, 403, 404, 421, 501];
/** A server sends an event every 15 s, so one that is silent for longer has frozen or vanished. */
const MAX_SILENCE_MS = 20_000;

/**
 * Reports every change after `id`, and fails over between servers. Ends on 410 Gone, and throws if
 * a server rejects the request, or has an invalid certificate.
 */
export async function watch(
  servers: readonly string[],
  token: string,
  id: string,
  hear: (event: string) => void,
  maxSilenceMs = MAX_SILENCE_MS,
): Promise<void> {
  for (let [latest, turn] = [id, 0]; ; turn += 1) {
    const connection = new AbortController();
    // Waits for the server. Returns null if the connection is lost, or silent for too long.
    const receive = <Data>(data: Promise<Data>): Promise<Data | null> => {
      const timer = setTimeout(() => connection.abort(), maxSilenceMs);
      return data.catch(ignoreLostConnection).finally(() => clearTimeout(timer));
    };
    const accept = 'text/event-stream'; // so that heartbeats have ids too
    const headers = { accept, authorization: `Bearer ${token}`, 'last-event-id': latest };
    const url = `${servers[turn % servers.length]}/watch`;
    try {
      const answer = await receive(fetch(url, { headers, signal: connection.signal }));
      if (answer?.status === 410) return; // the caller must read the keys again
      if (answer !== null && WRONG_SETUP.includes(answer.status))
        throw new Error(await answer.text());
      const reader = answer?.body?.pipeThrough(new TextDecoderStream()).getReader();
      const read = () => reader && receive(reader.read());
      for (let rest = '', part = await read(); part?.value; part = await read()) {
        const events = (rest + part.value).split('\n\n');
        rest = events.pop() ?? '';
        for (const event of events) {
          latest = /^id: (.*)$/m.exec(event)?.[1] ?? latest;
          hear(event);
        }
      }
    } finally {
      connection.abort();
    }
    await new Promise((done) => setTimeout(done, 1_000));
  }
}

/** Throws an error of TLS again, which no retry cures. Only Node gives an error such a code. */
function ignoreLostConnection(error: { cause?: { code?: string } }): null {
  if (/CERT|SIGNATURE|ERR_SSL/.test(error.cause?.code ?? '')) throw error;
  return null;
}
