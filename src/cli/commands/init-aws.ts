import { basename } from 'node:path';
import { quoteShellPath } from '../../core/shell-quote.ts';
import { type NewAwsConfig, NewAwsConfigJson, writeAwsProject } from '../../features/setup/create-aws-config.ts';
import { createBaseContext } from '../base-context.ts';
import type { CliContext, CommandResult } from '../command.ts';

/** `init --aws`. */
export async function createAwsConfig(cli: CliContext, protocol: string): Promise<CommandResult> {
  const configFile = cli.flags.config;
  const data = await writeAwsProject(createBaseContext(cli), { configFile, protocol });
  return { exit: 0, code: 'WRITTEN', data, schema: NewAwsConfigJson, text: formatNextSteps(data) };
}

function formatNextSteps({ file, account, region, cdkFiles }: NewAwsConfig): string[] {
  const name = basename(file);
  const isDefault = name === 'ledgerhold.yaml';
  const flag = isDefault ? '' : ` --config ${quoteShellPath(name)}`;
  const context = isDefault || cdkFiles.length > 0 ? '' : ` -c config=${quoteShellPath(name)}`;
  return [
    `Wrote ${[file, ...cdkFiles.map((each) => basename(each))].join(', ')}.`,
    '',
    `Replace each put-your-…-here${account === null ? ', and the account' : ''}. Then, in that folder:`,
    ...(cdkFiles.length === 0 ? [] : ['  npm install LEDGERHOLD_TARBALL aws-cdk-lib constructs aws-cdk']),
    `  ledgerhold doctor --before-deploy${flag}`,
    `  npx cdk bootstrap aws://${account ?? 'ACCOUNT'}/${region}${context}`,
    `  npx cdk deploy --all --outputs-file outputs.json${context}`,
    `  ledgerhold init --outputs outputs.json${flag}`,
  ];
}
