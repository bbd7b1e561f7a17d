import type { CliContext, CommandResult } from '../../cli/command.ts';
import { orphanText, removedText } from '../../cli/render/restore/left-databases.ts';
import { getPayloadNodes } from '../../config/payloads.ts';
import { omitSecretVariables } from '../../config/secrets.ts';
import { findNewestSetSeq, readManifest } from '../../vault/manifests.ts';
import { getNode, loadConfig } from '../shared/config.ts';
import { openVault } from '../shared/vaults.ts';
import { NotLeftOver } from './apply/errors.ts';
import { type FoundDatabase, removeLeftDatabases } from './apply/left-databases.ts';
import { removeCommand } from './plan/left-databases.ts';
import { prepareStopped } from './plan/prepare-stopped.ts';
import { restoreSources } from './plan/sources.ts';

/** Removes databases that restores have left. Refuses any other database, and one that is in use. */
export async function restoreRemove(shell: CliContext, _: object, names: readonly string[]): Promise<CommandResult> {
  const loaded = await loadConfig(shell);
  const { config } = loaded;
  const vault = await openVault(config.vault, loaded.path);
  const environment = omitSecretVariables(shell.env, config);
  const nodes = [...config.nodes, ...getPayloadNodes(config)].map(({ name }) => name);
  // The names of these databases contain the node.
  const byNode = Map.groupBy(names, (database) => nodes.find((node) => database.includes(`_${node}-`)));
  const [stranger] = byNode.get(undefined) ?? [];
  if (stranger !== undefined) throw new NotLeftOver(stranger, 'no restore of a node of this config has left it');
  const removed: FoundDatabase[] = [];
  for (const [name = '', databases] of byNode) {
    const last = await readManifest(vault, name, await findNewestSetSeq(vault, name));
    const { node } = await prepareStopped(loaded, getNode(config, name), vault, last);
    const sources = [...(await restoreSources(loaded, node)).values()];
    const done = await removeLeftDatabases(name, databases, sources, { environment, vault });
    removed.push(...done.removed);
    for (const line of orphanText(done.orphans, (each) => removeCommand(shell, each))) shell.warn(line);
  }
  return { exit: 0, code: 'REMOVED', data: { databases: removed }, text: removedText(removed) };
}
