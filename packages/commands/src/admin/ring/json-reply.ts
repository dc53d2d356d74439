/** The reply of the commands that the command line uses to operate a ring: JSON, or a REFUSED error. */
import type { RefusedTopologyChange } from '@torc/ring/membership/change-results';
import { renderError, type ReplyRenderer } from '../../render.ts';

export function jsonOrErrorReply(outcome: object): ReplyRenderer {
  if (!('refused' in outcome)) return (reply) => reply.verbatim(JSON.stringify(outcome));
  const { refused, message } = outcome as RefusedTopologyChange;
  return renderError(`REFUSED ${refused}: ${message}`);
}
