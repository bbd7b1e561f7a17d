import { LedgerholdError } from '../../../core/errors.ts';

/** The node returns a block only as JSON, and the bytes made from it do not match its hash. */
export class BlockNotRebuilt extends LedgerholdError {
  override readonly name = 'BlockNotRebuilt';
  readonly kind = 'unknown';
  constructor(why: string, options?: ErrorOptions) {
    super(
      `a block cannot be rebuilt from its JSON: ${why}`,
      'Let the node return raw blocks: enable its DEBUG API for this machine (debug_getRawBlock or debug_getBlockRlp).',
      options,
    );
  }
}

/** The node answers with an error that has no special meaning here. */
export class NodeRefused extends LedgerholdError {
  override readonly name = 'NodeRefused';
  readonly kind = 'external';
  constructor(node: string, method: string, code: number, message: string) {
    super(`${node} answers ${method} with error ${code}: ${message}`, 'Read the node’s log, then run again.');
  }
}

/** An answer does not have the form that its method defines. */
export class AnswerUnreadable extends LedgerholdError {
  override readonly name = 'AnswerUnreadable';
  readonly kind = 'violation';
  constructor(node: string, method: string, what: string, options?: ErrorOptions) {
    super(
      `${node} answers ${method} with ${what}`,
      'Find out which proxy is between this machine and the node. Check the node itself with another client.',
      options,
    );
  }
}

export class OtherBlock extends LedgerholdError {
  override readonly name = 'OtherBlock';
  readonly kind = 'violation';
  constructor(node: string, requested: number, got: number) {
    super(
      `${node} returns block ${got} instead of block ${requested}`,
      'Find out which proxy is between this machine and the node. It may mix up answers or lead to another node.',
    );
  }
}

export class HistoryPruned extends LedgerholdError {
  override readonly name = 'HistoryPruned';
  readonly kind = 'usage';
  constructor(node: string, number: number) {
    super(
      `${node} has deleted block ${number}: it does not keep such old blocks`,
      'Use a monitor that keeps every block since the last file.',
    );
  }
}

export class BlockMissing extends LedgerholdError {
  override readonly name = 'BlockMissing';
  readonly kind = 'external';
  constructor(node: string, number: number, head: number) {
    super(
      `${node} does not return block ${number}, although its newest block is ${head}`,
      'Check the node: it may still be syncing, or blocks may be missing in its database.',
    );
  }
}

/** The node lost blocks since the last file or during this run. */
export class NodeWentBackwards extends LedgerholdError {
  override readonly name = 'NodeWentBackwards';
  readonly kind = 'external';
  constructor(node: string, number: number, head: number) {
    super(
      `${node} no longer has block ${number}: its newest block is ${head}`,
      'Run `ledgerhold doctor`: it shows whether only this node is behind, or the validators have lost blocks too.',
    );
  }
}
