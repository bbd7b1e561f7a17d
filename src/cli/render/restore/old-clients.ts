import { type OldClients, unknownClients } from '../../../features/restore/plan/old-clients.ts';

export const oldClientsText = (all: readonly OldClients[]): string[] => [
  ...all.flatMap(({ instance, clients }) => clients.map(({ text }) => `  the old ${instance} is in use by ${text}`)),
  ...unknownClients(all).map((line) => `  ${line}`),
];
