import {
  addParty,
  addUser,
  buildActAsRight,
  buildPartyId,
  createEmptyParticipant,
  startLedgerApi,
} from '#test/fakes/canton/ledger-api.ts';

/** Serves a mock Ledger API with `argv[2]` parties, each with a user and rights, and sends its origin to the parent. */
const state = createEmptyParticipant();
for (let n = 0; n < Number(process.argv[2]); n += 1) {
  const party = buildPartyId(`customer-${n}`);
  addParty(state, party);
  addUser(state, `customer-${n}`, [buildActAsRight(party)], { primaryParty: party });
}
const { origin } = await startLedgerApi(state);
process.send?.(origin);
process.once('disconnect', () => process.exit());
