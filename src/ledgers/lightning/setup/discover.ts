import { stat } from 'node:fs/promises';
import { basename } from 'node:path';
import * as z from 'zod';
import { type Discovery, type DiscoveryContext, toName } from '#features/setup/discover/discovery.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { NodeInfo } from '#protocols/lightning/captures.ts';
import { readOptions, toCommandLine } from '#protocols/lightning/options.ts';
import { createLightningRpc } from '#protocols/lightning/rpc.ts';
import { readSettingsIfPresent } from '../replication/plugin/settings.ts';
import { formatLightningdArgsSuffix, listFolderArgs } from '../replication/use-cases/local-node.ts';
import { setUpPlugin } from '../replication/use-cases/setup.ts';

export async function discoverLightning(ctx: DiscoveryContext, folder: string): Promise<Discovery> {
  if ((await stat(folder)).uid !== process.getuid?.())
    throw new UsageError(
      `${folder} belongs to another user`,
      'Run this as the user of lightningd, who must read the plugin’s key.',
    );
  const rpc = createLightningRpc({ folder }, ctx.signal);
  const { alias = '', version } = await rpc('getinfo', {}, NodeInfo.extend({ alias: z.string().optional() }));
  const options = await readOptions(rpc, folder);
  const settings = await readSettingsIfPresent(folder);
  const name = toName(settings?.node ?? alias, 'lightning');
  const isOnPostgres = options.some((each) => each.name === 'wallet' && each.value?.startsWith('postgres'));
  const args = listFolderArgs(folder, toCommandLine(options));
  const finish = async () => {
    const { node, pin } = await setUpPlugin(ctx, { args, node: settings?.node ?? name });
    return [
      'The channels need a replica. Start it on a second machine; it prints HOST:PORT=PIN:',
      `  ledgerhold lightning replica --node ${node}=${pin}`,
      'Then run this here. It stops lightningd, and says how to start it again:',
      `  ledgerhold lightning setup --install --stop --replica HOST:PORT=PIN${formatLightningdArgsSuffix(args)}`,
    ];
  };
  return {
    protocol: 'lightning',
    network: toName(`lightning-${basename(folder)}`, 'lightning'),
    nodes: [{ name, protocol: 'lightning', folder }],
    files: new Map(),
    found: [{ node: name, title: 'Core Lightning node', parts: [version] }],
    postgresVersions: [],
    sockets: [folder],
    ...(settings?.replica === undefined && !isOnPostgres && { finish }),
  };
}
