import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { parseEnv } from 'node:util';
import { type Deployment, formatKubectl, toWorkloadScope } from '#core/restore/deployments.ts';
import { formatWorkload } from '#core/restore/workloads.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { runProgram } from '#io/process/program.ts';
import { splitShellWords } from '#io/process/shell-words.ts';
import type { Environment } from '../../shared/context.ts';
import type { Asker } from './deployment.ts';
import { openEksWorkloads } from './eks.ts';

/** A hanging daemon must not block a plan. */
const TIMEOUT_MS = 5_000;

/** The output of a program; undefined if it is not installed, fails or does not answer. */
async function tryRunProgram(environment: Environment, ...argv: readonly string[]): Promise<string | undefined> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- callers say that they cannot tell, or leave out advice
  const end = await runProgram({ argv, environment }, { signal }).catch(() => undefined);
  return end?.status === 0 ? end.stdout.toString() : undefined;
}

/** Reads the variables of a `docker compose` folder, and the image tag of its containers. */
export async function readComposeSettings(
  dir: string,
  env: Environment,
): Promise<{ readonly variables: Environment; readonly imageTag?: string }> {
  const variables = parseEnv((await tryReadText(resolve(dir, '.env'))) ?? '');
  const from = `label=com.docker.compose.project.working_dir=${dir}`;
  const images = await tryRunProgram(env, 'docker', 'ps', '--all', '--filter', from, '--format', '{{.Image}}');
  const bundle = await readBundleVersion(dir);
  const tag = parseSpliceImageTag(images ?? '') ?? env['IMAGE_TAG'] ?? variables['IMAGE_TAG'] ?? bundle;
  return { variables, ...(tag === undefined || tag === '' ? {} : { imageTag: tag }) };
}

/** The version of Splice that the deployment would start. Undefined if it does not say. Rejects if EKS cannot be read. */
export async function readInstalledSplice(
  { compose, kubernetes, eks }: Deployment,
  ctx: Asker,
): Promise<string | undefined> {
  const env = ctx.childEnv;
  // Not that of the containers, which may be left from a failed upgrade.
  if (compose !== undefined) return env['IMAGE_TAG'] ?? (await readBundleVersion(compose.dir));
  if (eks !== undefined) {
    const states = await (await openEksWorkloads(ctx, eks)).read();
    return parseSpliceImageTag(states.flatMap(({ images }) => images).join(' '));
  }
  if (kubernetes === undefined) return undefined;
  const ids = toWorkloadScope(kubernetes).deployments.map((name) => quoteShellArg(formatWorkload(name)));
  const list = `${formatKubectl(kubernetes)} get ${ids.join(' ')} -o 'jsonpath={..image}'`;
  return parseSpliceImageTag((await tryRunProgram(env, ...splitShellWords(list))) ?? '');
}

/** `start.sh` of Splice takes the version from its bundle, two folders up. */
const readBundleVersion = async (dir: string): Promise<string | undefined> =>
  (await tryReadText(resolve(dir, '../../VERSION')))?.trim();

/** The version of the node's own images, not of PostgreSQL or the web server. */
const parseSpliceImageTag = (images: string): string | undefined =>
  /\/(?:canton-participant|validator-app):([\w][\w.-]*)/.exec(images)?.[1];

/** Undefined if the file cannot be read. */
// oxlint-disable-next-line ledgerhold/no-dropped-failure -- callers say that they cannot tell, or leave out advice
const tryReadText = (path: string): Promise<string | undefined> => readFile(path, 'utf8').catch(() => undefined);

/** The systemd unit of `ledgerhold serve`, if this machine has it under the name in `examples/systemd`. */
export async function findLedgerholdSystemdUnit(env: Environment): Promise<{ readonly service: string } | undefined> {
  const service = 'ledgerhold';
  const enabled = await tryRunProgram(env, 'systemctl', 'is-enabled', service);
  const active = enabled === undefined ? await tryRunProgram(env, 'systemctl', 'is-active', service) : enabled;
  return active === undefined ? undefined : { service };
}
