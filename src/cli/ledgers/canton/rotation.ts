import type { Command } from 'commander';
import { type BeginRotationRequest, beginRotation, parseFingerprint } from '#ledgers/canton/rotation/begin.ts';
import type { RotationCheck } from '#ledgers/canton/rotation/check-rotation.ts';
import { RotationBeginJson, RotationStatusJson, toRotationCheckJson } from '#ledgers/canton/rotation/json.ts';
import { recheckNewestRotationSet } from '#ledgers/canton/rotation/status.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { runBackupCommand } from '../../commands/sets/backup.ts';
import { loadContext } from '../../context.ts';
import { KIND_EXIT_CODES, pickWorstExitCode } from '../../exit-codes.ts';
import { formatNoRotationBackupWarning, formatRotationCheck, formatRotationDetails } from './render/rotation.ts';

type BeginFlags = Pick<BeginRotationRequest, 'key' | 'node'>;

export function define(command: Command, act: HandlerFactory): void {
  command
    .command('begin')
    .description('back up a node with its new key, and say whether the old key may be revoked')
    .requiredOption('--key <fingerprint>', 'the new key, as `keys.secret.list()` prints it in Canton’s console')
    .option('--node <name>', 'the node to back up; default: the one that has the key')
    .action(act<BeginFlags>(runBeginKeyRotation));
  command
    .command('status')
    .description('check whether the old key may still be revoked; that ends when the node gets another key')
    .option('--node <name>', 'the node to check, if the config has several')
    .action(act(runKeyRotationStatus));
}

async function runBeginKeyRotation(cli: CliContext, flags: BeginFlags): Promise<CommandResult> {
  const key = parseFingerprint(flags.key);
  const result = await beginRotation(await loadContext(cli), {
    ...flags,
    key,
    runBackup: async (request) => {
      for (const line of (await runBackupCommand(cli, request)).text) cli.note(line);
    },
  });
  return {
    ...toRotationOutcome(result.check),
    data: { ...toRotationCheckJson(result.check), key: result.key },
    schema: RotationBeginJson,
    text: formatRotationCheck(result.check, result.key, cli.renderAdvice),
  };
}

async function runKeyRotationStatus(cli: CliContext, flags: Pick<BeginFlags, 'node'>): Promise<CommandResult> {
  const { node, check } = await recheckNewestRotationSet(await loadContext(cli), flags.node);
  const schema = RotationStatusJson;
  if (check === undefined)
    return {
      exit: 1,
      code: 'NO_ROTATION',
      data: { node },
      schema,
      text: formatNoRotationBackupWarning(node, cli.renderAdvice),
    };
  return {
    ...toRotationOutcome(check),
    data: toRotationCheckJson(check),
    schema,
    text: formatRotationCheck(check, undefined, cli.renderAdvice),
  };
}

const toRotationOutcome = (check: RotationCheck): Pick<CommandResult, 'exit' | 'code' | 'details'> => ({
  exit: pickWorstExitCode(check.blockers.map(({ kind }) => KIND_EXIT_CODES[kind])),
  code: check.blockers.length === 0 ? 'SAFE_TO_REVOKE' : 'NOT_SAFE_TO_REVOKE',
  details: formatRotationDetails(check),
});
