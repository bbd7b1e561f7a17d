import { utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { parse } from 'yaml';
import { readStackConfig, type StackConfig } from '#aws/deployment/stack-config.ts';
import { writeFileAtomically } from '#io/system/replace-file.ts';
import { findStateFolders, writeInStateFolder } from '#local/state/state-folder.ts';

export interface FetchedConfig {
  readonly file: string;
  readonly account: string | undefined;
  readonly region: string | undefined;
}

/** Fetches the config that a stack has published into the state folder. */
export async function fetchStack(
  name: string,
  { cwd, env }: { readonly cwd: string; readonly env: Readonly<Record<string, string | undefined>> },
): Promise<FetchedConfig> {
  const stack = await readStackConfig(name);
  const folder = findStateFolders(cwd, 'stacks', env).current;
  const file = join(folder, `${stack.stackId.split('/').slice(1).join('-')}.yaml`);
  await writeInStateFolder(folder, () => writeConfig(file, stack));
  const [region, account] = stack.stackId.split(':').slice(3);
  return { file, account, region };
}

/** The same, for a caller that needs only the file’s path. */
export const fetchStackConfig = async (...args: Parameters<typeof fetchStack>): Promise<string> =>
  (await fetchStack(...args)).file;

/** Fetches it again into that file. */
export async function refreshStackConfig(name: string, file: string): Promise<StackConfig> {
  const stack = await readStackConfig(name);
  await writeConfig(file, stack);
  return stack;
}

async function writeConfig(file: string, { text, deployedAt }: StackConfig): Promise<void> {
  // The config of a large network has YAML aliases.
  const document: unknown = parse(text, { maxAliasCount: -1 });
  await writeFileAtomically(file, JSON.stringify(document, undefined, 2), { durable: false, shared: true });
  // A node without a backup is overdue from the time when its config was written.
  await utimes(file, deployedAt, deployedAt);
}
