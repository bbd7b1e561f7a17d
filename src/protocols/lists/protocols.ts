// Written by `npm run generate` from src/protocols/ledgers.ts.
export { canton } from '../canton/canton.ts';
export { cantonUsers } from '../canton/canton-users/canton-users.ts';
export { lightning } from '../lightning/lightning.ts';
export { multichain } from '../multichain/multichain.ts';
export { splice } from '../canton/splice/splice.ts';
export { spliceSv } from '../canton/splice-sv/splice-sv.ts';
export { tessera } from '../ethereum/tessera/tessera.ts';
