import { existsSync } from 'node:fs';
import { appendFile, readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import * as z from 'zod';
import { getErrorMessage, ignoreError } from '#core/errors.ts';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { FileNotWritten } from '#features/shared/system/new-file.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { rewriteFile, writeFileAtomically } from '#io/system/replace-file.ts';
import {
  getDatabasePath,
  getLastOptionValue,
  type LightningdConfig,
  type LightningdOption,
} from '#protocols/lightning/lightningd-config.ts';
import { PLUGIN_FILE, type RunningOption, readOptions } from '#protocols/lightning/options.ts';
import { createLightningRpc, MethodMissing } from '#protocols/lightning/rpc.ts';
import { findSocket } from '#protocols/lightning/socket.ts';
import { assertNodeStopped } from '../node-running.ts';
import { isOfOtherRelease } from '../start/probe.ts';
import { checkBeforeStart } from './check.ts';
import { findContainerProblem } from './container.ts';
import { loadConfiguredNode, loadLightningdConfig } from './local-node.ts';
import { readStatusOnce } from './replica-copy.ts';
import { requirePlugin } from './require-plugin.ts';
import {
  assertReplicable,
  listUnitLines,
  PLUGIN_LINE,
  PLUGIN_PATH,
  type PluginSetup,
  type PluginSetupRequest,
  setUpPlugin,
} from './setup.ts';
import { uploadStoppedNodeDatabase } from './snapshot.ts';

/** Sets a node up, sends its database while it is stopped, and only then changes its config. */
export async function installPlugin(ctx: BaseContext, request: PluginSetupRequest): Promise<PluginSetup> {
  const config = await loadLightningdConfig(ctx, request.args);
  const isRunning = (await findSocket(config)).state === 'answers';
  // Only the running node knows its whole command line.
  const running = isRunning
    ? await readOptions(createLightningRpc(config, ctx.signal), config.folder).catch(ignoreError(MethodMissing))
    : undefined;
  assertReplicable(
    running?.find(({ name }) => name === 'wallet')?.value ?? getLastOptionValue(config.options, 'wallet'),
  );
  await assertPluginCanBeInstalled(ctx, config, running);
  if (!isRunning || request.stop !== true) await assertNodeStopped(config);
  const setup = await setUpPlugin(ctx, request);
  // A wrong address or pin must not cost an outage.
  await readStatusOnce(await (await loadConfiguredNode(ctx, request.args)).connect());
  // lightningd answers when it has closed its database.
  if (isRunning) await createLightningRpc(config, ctx.signal)('stop', {}, z.unknown());
  if (existsSync(getDatabasePath(config))) await uploadStoppedNodeDatabase(ctx, request);
  await addPluginLines(ctx, request.args);
  await assertStartIsGuarded(ctx, request.args);
  const dropIn = resolve(config.folder, 'ledgerhold.conf');
  await writeFileAtomically(dropIn, `${listUnitLines(request.args).join('\n')}\n`);
  const start = [
    'Start lightningd. Its config has the plugin, and the replica has its database. Under systemd:',
    `sudo install -Dm644 ${quoteShellArg(dropIn)} /etc/systemd/system/lightningd.service.d/ledgerhold.conf`,
    // Unlike `start`, `enable` reads the unit again.
    'sudo systemctl enable --now lightningd',
  ];
  return { ...setup, steps: [...setup.steps, start] };
}

/** Refuses before the stop what would leave a node that cannot start, or that keeps another release's plugin. */
async function assertPluginCanBeInstalled(
  ctx: BaseContext,
  config: LightningdConfig,
  running: readonly RunningOption[] = [],
): Promise<void> {
  const problem = await findContainerProblem(config.folder, PLUGIN_PATH, running);
  if (problem !== undefined) throw problem;

  const onCommandLine = [
    ...config.options.filter(({ location }) => location === undefined),
    ...running.filter(({ source }) => source === 'cmdline'),
  ];
  for (const { name, value = '' } of onCommandLine) {
    if (isPluginOption({ name, value }) && (await isOtherPlugin(ctx, config, value)))
      throw new UsageError(
        `the command line of lightningd names ${value}, the plugin of another release of Ledgerhold`,
        `Replace that option with \`--${PLUGIN_LINE}\`, stop lightningd, and run this again. Nothing was changed.`,
      );
  }
}

export async function assertStartIsGuarded(
  ctx: BaseContext,
  args: readonly string[],
  remedy = 'Correct that, and run this again.',
): Promise<void> {
  const { problems } = await checkBeforeStart(ctx, { args });
  if (problems.length > 0) throw new UsageError(`lightningd must not start yet: ${problems.join('; ')}`, remedy);
}

const isPluginOption = ({ name, value }: Pick<LightningdOption, 'name' | 'value'>): boolean =>
  /^(important-)?plugin$/.test(name) && PLUGIN_FILE.test(value);

const listPluginOptions = ({ options }: LightningdConfig): LightningdOption[] => options.filter(isPluginOption);

/** An older plugin may lack guards. Another path may also be a user's wrapper of this one. */
async function isOtherPlugin(ctx: BaseContext, { folder }: LightningdConfig, value: string): Promise<boolean> {
  const path = resolve(folder, value);
  return path !== PLUGIN_PATH && (await isOfOtherRelease(path, { cwd: folder, env: ctx.childEnv }));
}

/** An option of the command line cannot be replaced, and a second plugin beside it would keep the node from starting. */
async function findPluginToKeep(ctx: BaseContext, config: LightningdConfig): Promise<LightningdOption | undefined> {
  for (const option of listPluginOptions(config)) {
    const { name, value, location } = option;
    if (name === 'plugin' || !existsSync(resolve(config.folder, value))) continue;
    if (location === undefined || !(await isOtherPlugin(ctx, config, value))) return option;
  }
  return undefined;
}

/** Makes lightningd's config files name this release's plugin, and require it. Other lines for it become comments. */
export async function addPluginLines(ctx: BaseContext, args: readonly string[]): Promise<void> {
  const config = await loadLightningdConfig(ctx, args);
  const ours = listPluginOptions(config);
  const kept = await findPluginToKeep(ctx, config);
  const remedy = `Add \`${PLUGIN_LINE}\` and \`${REQUIRED_OPTION}\` yourself, and run this again.`;

  await commentOutOptions(
    ours.filter((each) => each !== kept),
    remedy,
  );
  if (kept === undefined)
    await changeConfig(() => appendFile(config.file, `\n${PLUGIN_LINE}\n`, { flush: true }), remedy);

  const withPlugin = await loadLightningdConfig(ctx, args);
  await changeConfig(() => requirePlugin(withPlugin, ctx.childEnv), remedy);
}

/** Turns the plugin's lines in lightningd's config files into comments. */
export function removePluginLines(config: LightningdConfig): Promise<void> {
  const required = config.options.filter(({ name }) => name === REQUIRED_OPTION);
  const remedy = `Remove the plugin’s line and \`${REQUIRED_OPTION}\` yourself, and run this again.`;
  return commentOutOptions([...required, ...listPluginOptions(config)], remedy);
}

/** Options of the command line stay. */
export const commentOutOptions = (options: readonly LightningdOption[], remedy: string): Promise<void> =>
  changeConfig(async () => {
    for (const { location = '' } of options) {
      const [, path, number] = /^(.+):(\d+)$/.exec(location) ?? [];
      if (path === undefined) continue;
      const lines = (await readFile(path, 'utf8')).split(/(?<=\n|\r(?!\n))/);
      await rewriteFile(path, lines.map((line, at) => (at + 1 === Number(number) ? `# ${line}` : line)).join(''));
    }
  }, remedy);

const changeConfig = <Result>(change: () => Promise<Result>, remedy: string): Promise<Result> =>
  change().catch((cause: unknown) => {
    throw new FileNotWritten(`the config of lightningd cannot be changed: ${getErrorMessage(cause)}`, remedy, {
      cause,
    });
  });
