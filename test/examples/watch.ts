/** Watches the keys of a store with `fetch`, for cases where `EventSource` is not suitable. */

/** The statuses that no retry cures, such as 401 for a wrong token. */
const WRONG_SETUP = [400, 401, 403, 404, 421, 501];

/**
 * Reports every change after `id`, and fails over between servers. Ends on 410 Gone, and throws if
 * a server rejects the request.
 */
export async function watch(
  servers: readonly string[],
  token: string,
  id: string,
  hear: (event: string) => void,
): Promise<void> {
  for (let [latest, turn] = [id, 0]; ; turn += 1) {
    const accept = 'text/event-stream'; // so that heartbeats have ids too
    const headers = { accept, authorization: `Bearer ${token}`, 'last-event-id': latest };
    const url = `${servers[turn % servers.length]}/watch`;
    const answer = await fetch(url, { headers }).catch(() => null);
    if (answer?.status === 410) return; // the caller must read the keys again
    if (answer !== null && WRONG_SETUP.includes(answer.status))
      throw new Error(await answer.text());
    const reader = answer?.body?.pipeThrough(new TextDecoderStream()).getReader();
    const read = () => reader?.read().catch(() => null); // null: the connection is lost
    for (let rest = '', part = await read(); part?.value; part = await read()) {
      const events = (rest + part.value).split('\n\n');
      rest = events.pop() ?? '';
      for (const event of events) {
        latest = /^id: (.*)$/m.exec(event)?.[1] ?? latest;
        hear(event);
      }
    }
    await new Promise((done) => setTimeout(done, 1_000));
  }
}
