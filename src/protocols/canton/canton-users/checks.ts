import { toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import type { NodeCheck } from '../../contracts/ledger.ts';
import { createLedgerApi } from './ledger-api.ts';
import { IdentityProviders, ParticipantId, Users } from './responses.ts';
import type { CantonUsersNode } from './schema.ts';

/** Checks that the participant responds, that the login may list users, and that no users are hidden from it. */
export const usersCheck: NodeCheck<CantonUsersNode> = {
  id: 'canton-users',
  title: 'Canton users',
  run: async (node, ports) => {
    const api = createLedgerApi(node, ports);
    const { participantId } = await api.get('/v2/parties/participant-id', ParticipantId);
    await api.get('/v2/users?pageSize=1', Users);
    const { identityProviderConfigs } = await api.get('/v2/idps', IdentityProviders);
    const hidden = identityProviderConfigs.map(({ identityProviderId }) => identityProviderId);
    const found = toOkFinding(`${node.name}: users of ${participantId}`);
    if (hidden.length === 0) return [found];
    const text = `${node.name}: users of the identity providers ${hidden.join(', ')} are not backed up`;
    const remedy = 'The API shows them only to a login of the same provider. Keep a list of them yourself.';
    return [found, toWarnFinding('USERS_NOT_BACKED_UP', text, remedy)];
  },
};
