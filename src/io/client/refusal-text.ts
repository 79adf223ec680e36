/** The text with which a client reports a refusal. */
import type { Outcome, SessionRequest } from '../../layers/clients/session.ts';
import type {} from '../../store/messages/messages.ts'; // declares the request `change`

type Refused = Extract<Outcome, { outcome: 'refused' }>;

/** How to find out whether a request has taken effect. A read has no effect, and so no entry. */
const HOW_TO_CHECK: { readonly [Type in SessionRequest['type']]?: string } = {
  request: 'check with --read',
  change: 'check with --members',
  transfer: 'check with --status',
};

/** Describes a refusal, and what may still come of the request. */
export function formatRefusal(
  { type }: Pick<SessionRequest, 'type'>,
  result: Refused,
  advice = HOW_TO_CHECK[type],
): string {
  if (!result.isProvisional) return `refused permanently: ${result.lastWord}`;
  const text = `refused: ${result.lastWord}`;
  if (!result.wasResent || advice === undefined) return text;
  return `${text}; the client has sent the request more than once, so ${COPY_WARNING}: ${advice}`;
}

export const COPY_WARNING = 'a copy may have taken effect, or may still do so';
