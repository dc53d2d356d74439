/** The reply of the commands that the command line uses to operate a ring: JSON, or a REFUSED error. */
import type { RefusedTopologyChange } from '@torc/ring/membership/change-results';
import { renderError, type ReplyRenderer } from '../../render.ts';

export function jsonOrErrorReply(outcome: object): ReplyRenderer {
  if (!('refused' in outcome)) return (reply) => reply.verbatim(asciiJson(outcome));
  const { refused, message } = outcome as RefusedTopologyChange;
  return renderError(`REFUSED ${refused}: ${message}`);
}

/** A verbatim reply must be ASCII. */
function asciiJson(value: object): string {
  const escape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(value).replaceAll(/[\x80-\uffff]/g, escape);
}
