import { defineError } from '#core/errors.ts';
import { maskCommand } from '#core/text/mask-command.ts';

export const ReplicaNotHere = defineError('ReplicaNotHere', 'usage', (node: string, folder: string, why: string) => [
  `${node} was not stopped, because ${folder} is not its data folder, or cannot be checked: ${why}`,
  'Run ledgerhold on the node’s machine, outside containers, as the node’s user, and correct `state.folder`.',
]);

export const ReplicaNotStopped = defineError(
  'ReplicaNotStopped',
  'external',
  (node: string, seconds: number, command: string) => [
    `${node} still holds its data folder ${seconds} s after \`${maskCommand(command)}\`; nothing was stored`,
    'Run the command of `state.stop` by hand and check that the process exits; or allow more time with `state.stopWithin`.',
  ],
);

export const ReplicaNotStarted = defineError(
  'ReplicaNotStarted',
  'external',
  (node: string, why: string, options?: ErrorOptions) => [
    `${node} does not answer after \`state.start\`: ${why}`,
    'Look at its debug.log and start it by hand, now. The next `backup`, `serve` or `doctor` also tries to start it.',
    options,
  ],
);

export const RestartLocksWallet = defineError('RestartLocksWallet', 'usage', (node: string) => [
  `${node} was not stopped: its wallet is encrypted, and a restart would leave it locked and without peers`,
  'Give `walletPassphrase` in the config, or remove `state`. Until then `ledgerhold backup` saves only the keys.',
]);

export const ReplicaWoke = defineError('ReplicaWoke', 'external', (node: string, options?: ErrorOptions) => [
  `${node} was started while its files were copied, or they were changed; nothing was stored, because such a copy can lack data`,
  'Find out who starts it, such as a service manager or a watchdog, and use its own commands in `state.stop` and `state.start`.',
  options,
]);

export const StateNotReadable = defineError('StateNotReadable', 'external', (file: string, why: string) => [
  `${file} cannot be read: ${why}`,
  'Run ledgerhold as the node’s user, and check that `state.folder` is a complete data folder.',
]);
