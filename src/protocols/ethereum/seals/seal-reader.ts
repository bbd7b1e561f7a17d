import type { Keccak } from '../blocks/keccak.ts';
import type { BlockLayout } from '../blocks/layout.ts';
import { readTimestamp } from '../blocks/timestamp.ts';
import {
  allowsContract,
  type Consensus,
  changesQuorum,
  countsVote,
  resetsValidators,
  startsEpoch,
} from './consensus.ts';
import { type BlockSeals, readSeals, type SealTools } from './read-seals.ts';
import { keyRecovery } from './recover-key.ts';
import { signerOf } from './signer.ts';
import type { SealSpan } from './spans.ts';

/** Reads the seals of consecutive blocks. */
export interface SealReader {
  block(bytes: Uint8Array, layout: BlockLayout): void;
  spans(): readonly SealSpan[];
}

/** Resolves to a function that makes a reader. */
export async function sealReaders(keccak: Keccak, consensus: Consensus): Promise<() => SealReader> {
  const tools = { keccak, signerOf: signerOf(keccak, await keyRecovery()) };
  return () => sealReader(tools, consensus);
}

/** Kinds of wrong seals that a span tells apart: more than a report shows. */
const MAX_GROUPS = 256;

function sealReader(tools: SealTools, consensus: Consensus): SealReader {
  const clique = consensus.engine === 'clique';
  const spans: SealSpan[] = [];
  /** Positions in the newest span's `groups`. */
  const groups = new Map<string, number>();
  /** The newest vote of each validator on each address, since validators or epoch changed. */
  const votes = new Map<string, boolean>();
  /** Clique: the last block of each signer. */
  const signed = new Map<string, number>();

  function enterSpan({ protocol, listed }: BlockSeals, number: number, byContract: boolean): SealSpan {
    const last = spans.at(-1);
    const same =
      last?.last === number - 1 &&
      last.protocol === protocol &&
      last.byContract === byContract &&
      sameTexts(last.listed, listed) &&
      !resetsValidators(consensus, number);
    // Clique does not list its validators, so a vote may count again after any change.
    if (!same || clique) votes.clear();
    // A span has one quorum, because each of its groups is judged by its first block.
    if (same && !changesQuorum(consensus, number) && last.vote === undefined && last.first > 0) return last;
    const span = {
      first: number,
      last: number,
      protocol,
      listed,
      byContract,
      startsEpoch: false,
      sealed: {},
      groups: [],
    };
    groups.clear();
    spans.push(span);
    return span;
  }

  function isNew({ vote }: BlockSeals): boolean {
    if (vote === undefined) return false;
    const key = `${vote.by} ${vote.on}`;
    if (votes.get(key) === vote.add) return false;
    votes.set(key, vote.add);
    return true;
  }

  function addToGroup(span: SealSpan, seals: BlockSeals, number: number): void {
    const { proposer, otherRound } = seals;
    const signers = seals.signers.toSorted();
    const before = clique ? signed.get(proposer) : undefined;
    if (clique) signed.set(proposer, number);
    const since = before === undefined ? undefined : number - before;
    const isRegular = clique || hasRegularSeals(seals);
    const kind = clique ? `${proposer} ${since === undefined}` : `${signers.length}`;
    const exact = isRegular ? kind : [proposer, otherRound, ...signers].join(' ');
    const isMixed = !isRegular && !groups.has(exact) && groups.size >= MAX_GROUPS;
    const key = isMixed ? 'mixed' : exact;
    const at = groups.get(key) ?? span.groups.length;
    const group = span.groups[at];
    // In Clique the shortest wait of a signer decides.
    if (group !== undefined && (since ?? 0) >= (group.since ?? 0)) {
      group.last = number;
      if (since === group.since) group.blocks += 1;
      return;
    }
    groups.set(key, at);
    span.groups[at] = {
      proposer,
      signers,
      first: number,
      last: number,
      blocks: 1,
      ...(otherRound !== undefined && { otherRound }),
      ...(since !== undefined && { since }),
      ...(isMixed && { isMixed }),
    };
  }

  return {
    spans: () => spans,
    block(bytes, layout) {
      const { number } = layout;
      const seals = readSeals(bytes, layout, clique, tools);
      const byContract =
        !clique && seals.listed.length === 0 && allowsContract(consensus, number, readTimestamp(bytes, layout));
      const span = enterSpan(seals, number, byContract);
      span.last = number;
      if (startsEpoch(consensus, number)) {
        span.startsEpoch = true;
        votes.clear();
      }
      if (seals.vote && countsVote(consensus, number) && isNew(seals)) span.vote = seals.vote;
      for (const signer of new Set(seals.signers)) {
        if (isCandidate(seals, signer)) span.sealed[signer] = (span.sealed[signer] ?? 0) + 1;
      }
      addToGroup(span, seals, number);
    },
  };
}

/** Whether the header allows that this key is a validator. */
const isCandidate = ({ protocol, listed }: BlockSeals, key: string): boolean =>
  key !== '' && (protocol === 'clique' || listed.length === 0 || listed.includes(key));

/**
 * Whether only the number of seals is left to judge: each is by another validator of the header, and so is the proposal. The
 * header's list is compared with the validators in force once for its span.
 */
const hasRegularSeals = (seals: BlockSeals): boolean =>
  seals.otherRound === undefined &&
  new Set(seals.signers).size === seals.signers.length &&
  [seals.proposer, ...seals.signers].every((key) => isCandidate(seals, key));

const sameTexts = (one: readonly string[], other: readonly string[]): boolean =>
  one.length === other.length && one.every((text, at) => text === other[at]);
