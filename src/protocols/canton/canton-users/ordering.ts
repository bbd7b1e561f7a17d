import type { ProtocolOrdering } from '../../protocol.ts';

export const cantonUsersOrdering: ProtocolOrdering = {
  name: 'canton-users',
  title: 'Canton users',
  roles: {
    users: {
      kind: 'fetched',
      holds: 'users, their rights, identity providers, hosted parties and ids of packages of a participant',
      required: true,
    },
  },
  order: [],
  orderReason: 'there is only one component',
};
