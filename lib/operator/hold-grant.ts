import { HOLD_STATEMENTS_PREFIX } from '../../src/core/sets/hold.ts';
import type { Storage } from '../storage.ts';

/** The only objects that `ledgerhold hold` writes. */
export const listHoldObjects = ({ bucket, network }: Storage): string[] =>
  ['holds/*', `${HOLD_STATEMENTS_PREFIX}*`, 'keys/*.pem'].map((key) => bucket.arnForObjects(`${network}/${key}`));
