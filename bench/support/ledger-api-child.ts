import {
  addParty,
  addUser,
  canActAs,
  emptyParticipant,
  partyId,
  startLedgerApi,
} from '../../test/fakes/canton/ledger-api.ts';

/** Serves a mock Ledger API with `argv[2]` parties, each with a user and rights, and sends its origin to the parent. */
const state = emptyParticipant();
for (let n = 0; n < Number(process.argv[2]); n += 1) {
  const party = partyId(`customer-${n}`);
  addParty(state, party);
  addUser(state, `customer-${n}`, [canActAs(party)], { primaryParty: party });
}
const { origin } = await startLedgerApi(state);
process.send?.(origin);
process.once('disconnect', () => process.exit());
