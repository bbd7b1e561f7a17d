import type { Keccak } from '../blocks/keccak.ts';
import type { BlockLayout } from '../blocks/layout.ts';
import { type Consensus, changesQuorum, countsVote, startsEpoch } from './consensus.ts';
import { type BlockSeals, readSeals, type SealTools } from './read-seals.ts';
import { keyRecovery } from './recover-key.ts';
import { signerOf } from './signer.ts';
import type { SealGroup, SealSpan } from './spans.ts';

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

function sealReader(tools: SealTools, consensus: Consensus): SealReader {
  const clique = consensus.engine === 'clique';
  const spans: SealSpan[] = [];
  let groups = new Map<string, SealGroup>();
  /** The newest vote of each validator on each address, since validators or epoch changed. */
  const votes = new Map<string, boolean>();
  /** Clique: the last block of each signer. */
  const signed = new Map<string, number>();

  function spanOf({ protocol, listed }: BlockSeals, number: number): SealSpan {
    const last = spans.at(-1);
    const same = last?.last === number - 1 && last.protocol === protocol && sameTexts(last.listed, listed);
    const begins = startsEpoch(consensus, number);
    // Clique does not list its validators, so a vote may count again after any change.
    if (!same || begins || clique) votes.clear();
    // A span has one quorum, because each of its groups is judged by its first block.
    const goesOn = same && !begins && !changesQuorum(consensus, number);
    if (last !== undefined && goesOn && last.vote === undefined && last.first > 0) return last;
    const span: SealSpan = { first: number, last: number, protocol, listed, groups: [] };
    groups = new Map();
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

  return {
    spans: () => spans,
    block(bytes, layout) {
      const { number } = layout;
      const seals = readSeals(bytes, layout, clique, tools);
      const span = spanOf(seals, number);
      span.last = number;
      if (seals.vote && countsVote(consensus, number) && isNew(seals)) span.vote = seals.vote;
      const { proposer, otherRound } = seals;
      const signers = seals.signers.toSorted();
      const before = clique ? signed.get(proposer) : undefined;
      if (clique) signed.set(proposer, number);
      const since = before === undefined ? undefined : number - before;
      const key = [proposer, otherRound, since, ...signers].join(' ');
      const group = groups.get(key);
      if (group !== undefined) {
        group.last = number;
        group.blocks += 1;
        return;
      }
      const made: SealGroup = {
        ...{ proposer, signers, first: number, last: number, blocks: 1 },
        ...(otherRound !== undefined && { otherRound }),
        ...(since !== undefined && { since }),
      };
      groups.set(key, made);
      span.groups.push(made);
    },
  };
}

const sameTexts = (one: readonly string[], other: readonly string[]): boolean =>
  one.length === other.length && one.every((text, at) => text === other[at]);
