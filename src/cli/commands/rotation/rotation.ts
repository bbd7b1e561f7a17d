import type { Command } from 'commander';
import { type BeginFlags, rotationBegin } from '../../../features/keys/begin.ts';
import { rotationStatus, type StatusFlags } from '../../../features/keys/status.ts';
import type { HandlerFactory } from '../../command.ts';

const NODE = ['--node <name>', 'where the config has several'] as const;

export function define(command: Command, act: HandlerFactory): void {
  command
    .command('begin')
    .description('back up a node with its new key, and say whether the old key may be revoked')
    .requiredOption('--key <fingerprint>', 'the new key, as `keys.secret.list()` prints it in Canton’s console')
    .option('--node <name>', 'default: the one that has the key')
    .action(act<BeginFlags>(rotationBegin));
  command
    .command('status')
    .description('whether that answer still holds: it expires when the node gets another key')
    .option(...NODE)
    .action(act<StatusFlags>(rotationStatus));
}
