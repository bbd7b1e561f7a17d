// Written by `npm run generate` from src/protocols/ledgers.ts.
export { cantonOrdering } from '../canton/ordering.ts';
export { cantonUsersOrdering } from '../canton/canton-users/ordering.ts';
export { lightningOrdering } from '../lightning/ordering.ts';
export { multichainOrdering } from '../multichain/ordering.ts';
export { spliceOrdering } from '../canton/splice/ordering.ts';
export { spliceSvOrdering } from '../canton/splice-sv/ordering.ts';
export { tesseraOrdering } from '../ethereum/tessera/ordering.ts';
