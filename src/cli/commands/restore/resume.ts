import { type Command } from 'commander';
import { type ResumeFlags, restoreResume } from '../../../features/restore/resume.ts';
import type { HandlerFactory } from '../../command.ts';

export function defineResume(command: Command, act: HandlerFactory): void {
  command
    .command('resume')
    .description('let the backups of a node go on after a restore of several nodes was given up; changes no database')
    .option('--reuse-address', 'your word that a replaced address in the config leads to the node’s database again')
    .action(act<ResumeFlags>(restoreResume));
}
