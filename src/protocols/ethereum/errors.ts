import { defineError, LedgerholdError } from '#core/errors.ts';

/** The bytes are not canonical RLP, or do not have the expected form. */
export class RlpInvalid extends LedgerholdError {
  override readonly name = 'RlpInvalid';
  readonly kind = 'violation';
  /** Position in the bytes. */
  readonly offset: number;
  readonly what: string;
  constructor(offset: number, what: string) {
    super(`byte ${offset}: ${what}`, 'Fetch the block again, or use another copy of the file.');
    this.offset = offset;
    this.what = what;
  }
}

/** A block does not match its own header. */
export const BlockDamaged = defineError('BlockDamaged', 'violation', (what: string) => [
  what,
  'Fetch the block again, or use another copy of the file.',
]);

/** A block does not follow the preceding block, or does not have the expected parent. */
export const ChainBroken = defineError('ChainBroken', 'violation', (what: string) => [
  what,
  'Give every file of the history once, in order. If that does not help, use another copy of this one.',
]);
export type ChainBroken = InstanceType<typeof ChainBroken>;

/** A file of blocks is empty, incomplete or damaged. */
export const ChainFileDamaged = defineError('ChainFileDamaged', 'violation', (what: string, options?: ErrorOptions) => [
  what,
  'Use another copy of the file, or export its range again.',
  options,
]);

/** A header's hash rule is ambiguous, and no later block's parent hash resolves the ambiguity. */
export const HashRuleUnclear = defineError('HashRuleUnclear', 'unknown', (what: string) => [
  what,
  'Also give the next file, or the hash with --expect-head.',
]);
export type HashRuleUnclear = InstanceType<typeof HashRuleUnclear>;

/** Describes an IBFT or QBFT block whose extraData has an unknown format. */
export const describeUncertainHash = (number: number): string =>
  `the hash of block ${number} is not certain: its extra data has an unknown form`;
