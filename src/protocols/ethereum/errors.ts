import { LedgerholdError } from '../../core/errors.ts';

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
export class BlockDamaged extends LedgerholdError {
  override readonly name = 'BlockDamaged';
  readonly kind = 'violation';
  constructor(what: string) {
    super(what, 'Fetch the block again, or use another copy of the file.');
  }
}

/** A block does not follow the one before it, or the expected one. */
export class ChainBroken extends LedgerholdError {
  override readonly name = 'ChainBroken';
  readonly kind = 'violation';
  constructor(what: string) {
    super(what, 'Give every file of the history once, in order. If that does not help, use another copy of this one.');
  }
}

/** A file of blocks is empty, incomplete or damaged. */
export class ChainFileDamaged extends LedgerholdError {
  override readonly name = 'ChainFileDamaged';
  readonly kind = 'violation';
  constructor(what: string, options?: ErrorOptions) {
    super(what, 'Use another copy of the file, or export its range again.', options);
  }
}

/** It is unclear which hash rule applies to a header, and no later block's parent hash settles it. */
export class HashRuleUnclear extends LedgerholdError {
  override readonly name = 'HashRuleUnclear';
  readonly kind = 'unknown';
  constructor(what: string) {
    super(what, 'Also give the next file, or the hash with --expect-head.');
  }
}

/** Describes an IBFT or QBFT block whose extraData has an unknown format. */
export const describeUncertainHash = (number: number): string =>
  `the hash of block ${number} is not certain: its extra data has an unknown form`;
