// Written by `npm run generate` from src/protocols/ledgers.ts.
export { cantonUsersOnAws } from '../canton/canton-users/on-aws.ts';
export { multichainOnAws } from '../multichain/on-aws.ts';
export { spliceSvOnAws } from '../canton/splice-sv/on-aws.ts';
