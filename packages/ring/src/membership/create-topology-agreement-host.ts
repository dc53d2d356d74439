/** Connects the agreement protocol (`@torc/cluster/agreement`) to the node's peers, files and recovery status. */
import { DiskError } from '@torc/base/errors';
import { decodeReply, encodeRequest, encodeVote } from '@torc/cluster/agreement/codec';
import type { AgreementHost, VoterDiskTrustLevel } from '@torc/cluster/agreement/host';
import type { AgreementReply, AgreementRequest, Vote } from '@torc/cluster/agreement/messages';
import type { AtomicFile } from '@torc/node/documents/atomic-file';
import type { Peers } from '../peers/peers.ts';
import { tryDecode } from '../peers/receive-message.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { RecoveryStatus } from './recovery-status.ts';

export interface AgreementHostDeps
  extends PickNodeDependencies<'clock' | 'random' | 'probe' | 'ring' | 'peers' | 'recoveryStatus'> {
  readonly voteFile: AtomicFile;
}

export function createTopologyAgreementHost(deps: AgreementHostDeps): AgreementHost {
  const { clock, random, probe, ring, peers, recoveryStatus, voteFile } = deps;
  return {
    actor: ring.actor,
    clock,
    random,
    probe,
    topology: () => ring.topology,
    adopt: (topology) => ring.adopt(topology),
    saveVote: (vote) => saveVote(voteFile, vote),
    trustWith: (actor) => trustOf(recoveryStatus, actor === ring.actor || recoveryStatus.isAcceptedBy(actor)),
    ask: (actor, request, deadlineMs) => ask(peers, actor, request, deadlineMs),
  };
}

function trustOf({ state }: RecoveryStatus, isAccepted: boolean): VoterDiskTrustLevel | undefined {
  if (state === 'suspect') return 'doubtful';
  return state === 'sound' && isAccepted ? 'trusted' : undefined;
}

async function saveVote(file: AtomicFile, vote: Vote): Promise<boolean> {
  try {
    await file.save(encodeVote(vote));
    return true;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return false;
  }
}

async function ask(
  peers: Peers,
  actor: number,
  request: AgreementRequest,
  deadlineMs: number,
): Promise<AgreementReply | undefined> {
  const reply = await peers.ask(actor, { kind: 'ask-voter', body: encodeRequest(request) }, deadlineMs);
  return typeof reply !== 'string' && reply.kind === 'voted' ? tryDecode(() => decodeReply(reply.body)) : undefined;
}
