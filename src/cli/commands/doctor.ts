import type { Command } from 'commander';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { type DoctorRequest, runDoctor, runPreDeployChecks } from '#features/doctor/doctor.ts';
import { DoctorJson, toDoctorJson } from '#features/doctor/json.ts';
import { loadConfig } from '#features/shared/config.ts';
import { createContext, type VaultAccess } from '#features/shared/context.ts';
import { createBaseContext } from '../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { loadContext } from '../context.ts';
import { KIND_EXIT_CODES, pickWorstExitCode } from '../exit-codes.ts';
import { IDENTITY_OPTION, NO_RECORD_OPTION } from '../options/options.ts';
import { formatDoctorReport } from '../render/doctor.ts';

interface Options extends DoctorRequest, Pick<VaultAccess, 'publicKey' | 'record'> {
  readonly beforeDeploy?: boolean;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--node <name>', 'only this node')
    .option(...IDENTITY_OPTION)
    .option(...NO_RECORD_OPTION)
    .option(
      '--public-key <file...>',
      'compare with the copy of the public key that you keep elsewhere: PEM file or fingerprint',
    )
    .option('--before-deploy', 'check what would make the first `cdk deploy` on AWS fail')
    .action(act<Options>(runDoctorCommand));
}

async function runDoctorCommand(cli: CliContext, options: Options): Promise<CommandResult> {
  const report =
    options.beforeDeploy === true
      ? await runPreDeployChecks(
          createContext(
            createBaseContext(cli),
            await loadConfig(cli.flags.config, cli, parseConfigForCdkDeploy, { ...cli.flags, isBeforeDeploy: true }),
          ),
          options,
        )
      : await runDoctor(await loadContext(cli, options), options);
  return {
    exit: pickWorstExitCode(report.problemKinds.map((kind) => KIND_EXIT_CODES[kind])),
    code: report.status,
    data: toDoctorJson(report),
    schema: DoctorJson,
    text: formatDoctorReport(report, cli.flags.verbose === true, cli.renderAdvice),
  };
}
