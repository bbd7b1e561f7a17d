import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SetBackupJson } from '#features/backup/sets/json.ts';
import { RecoveryRunJson } from '#features/restore/run/json.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import type { Backup } from '#test/stories/campaign/rounds.ts';
import { runCli } from '#test/support/cli/cli.ts';
import type { SeededRandom } from '#test/support/seeded-random.ts';
import { formatNodeScript, installPrograms } from '../by-hand.ts';
import { KUBECTL } from '../storage/volumes.ts';
import { getRole, isSequencer, listDatabases, NODES, type NodeName, SEQUENCERS } from './config.ts';
import type { Network } from './network.ts';

/**
 * - `nodes`: each is a node of the config, and Ledgerhold starts and stops the sequencers.
 * - `one`: all are one node, as `init` writes it, and the operator starts and stops them.
 * - `volumes`: the same, with a volume snapshot of each server. A node can have only one server with a sequencer and its
 *   orderer's own database, so the second such sequencer is a separate node.
 */
export type Layout = 'nodes' | 'one' | 'volumes';

const WHOLE = 'site';

/** The node of the config that has a Canton node's databases. */
function getConfiguredNode(name: NodeName, layout: Layout): string {
  const isSeparate = layout === 'nodes' || (layout === 'volumes' && name === 'sequencer2');
  return isSeparate ? name : WHOLE;
}

const groupByConfiguredNode = (names: readonly NodeName[], layout: Layout): Map<string, NodeName[]> =>
  Map.groupBy(names, (name) => getConfiguredNode(name, layout));

/** The nodes advance for up to this long between the backups of two sequencers. */
const MAX_SPREAD_MS = 8000;

const MAX_MANUAL_STEPS = 40;

export interface Site extends AsyncDisposable {
  /** Backs up the nodes of the config that have these. Members come first. */
  backUp(names?: readonly NodeName[]): Promise<Backup>;
  /** Destroys their databases. They must be dead. */
  lose(names: readonly NodeName[]): Promise<void>;
  /** Does only what Ledgerhold asks for. Resolves to the nodes of the config that it has restored. */
  recover(names: readonly NodeName[], note: (fact: string) => void): Promise<string[]>;
}

export async function createSite(network: Network, layout: Layout, random: SeededRandom): Promise<Site> {
  const { host } = network;
  const cwd = await mkdtemp(join(host.folder, 'site-'));
  const starts: string[] = [];
  const supervisor = await startSupervisor(network, starts);

  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(buildConfig(network, layout, supervisor.url)));
  const kubectl = `case " $* " in *' create '*) sleep ${random.below(3000) / 1000} ;; esac\n${formatNodeScript(KUBECTL)}`;
  const programs = await installPrograms(host.folder, { ...host.env, CLUSTER: host.folder }, { kubectl });
  const run = (args: readonly string[]) =>
    runCli(args, {
      cwd,
      env: { ...programs, XDG_STATE_HOME: join(cwd, 'state') },
      onStderr: (text) => void writeFile(join(host.folder, 'ledgerhold.log'), text, { flag: 'a' }),
    });

  async function backUpNode(node: string) {
    const { exit, stdout, stderr } = await run(['backup', '--node', node, '--json']);
    if (exit !== 0) throw new Error(`the backup of ${node} exited with ${exit}:\n${stdout}${stderr}`);
    return SetBackupJson.parse(JSON.parse(stdout));
  }

  async function backUpEach(names: readonly string[]) {
    const ofMembers = await Promise.all(names.filter((name) => !isSequencer(name)).map(backUpNode));
    const later = (name: string) => sleep(random.below(MAX_SPREAD_MS)).then(() => backUpNode(name));
    return [...ofMembers, ...(await Promise.all(names.filter(isSequencer).map(later)))];
  }

  return {
    async backUp(names = NODES) {
      const startedAt = performance.now();
      const results = await backUpEach([...groupByConfiguredNode(names, layout).keys()]);
      return {
        set: results.map(({ set }) => set).join(' '),
        verdict: results.find(({ verdict }) => verdict !== 'proven')?.verdict ?? 'proven',
        warnings: results.flatMap(({ warnings }) => warnings.filter((text) => /orderer|sequencer /.test(text))),
        seconds: Math.round((performance.now() - startedAt) / 1000),
      };
    },

    async lose(names) {
      for (const name of layout === 'volumes' ? [] : names)
        for (const database of listDatabases(name))
          await network.getServer(name).sql('postgres', `DROP DATABASE ${database} WITH (FORCE)`);

      for (const server of new Set(layout === 'volumes' ? names.map(network.getServer) : [])) {
        await server.crash();
        await rm(server.data, { recursive: true });
      }
    },

    async recover(names, note) {
      const lost = names.map((name) => (getConfiguredNode(name, layout) === WHOLE ? `${WHOLE}/${name}` : name));
      const args = ['restore', 'run', '--lost', ...lost, '--timeout', '6 minutes', '--stay', '1 second'];
      starts.length = 0;

      for (let done: string[] = [], steps = 0; steps < MAX_MANUAL_STEPS; steps += 1) {
        const { exit, stdout, stderr } = await run([...args, ...done, '--fenced', '--json']);
        const output = RecoveryRunJson.safeParse(JSON.parse(stdout)).data;
        if (exit === 0 && output !== undefined) {
          note(`started ${starts.join(', ')}; outcome ${output.outcome}`);
          return output.nodes;
        }

        const step = output?.step ?? undefined;
        if (step?.by !== 'person') throw new Error(`restore run exited with ${exit}:\n${stdout}\n${stderr}`);
        await doManualStep(network, layout, step, starts);
        done = ['--done', step.id];
      }
      throw new Error('the recovery asks for manual steps without end');
    },

    [Symbol.asyncDispose]: supervisor.close,
  };
}

function buildConfig({ getServer }: Network, layout: Layout, supervisor: string): object {
  const toComponents = (name: NodeName) => {
    const server = getServer(name);
    const volume = layout === 'volumes' ? { namespace: 'canton', claim: server.name } : undefined;
    return listDatabases(name).map((database) => {
      const kind = database === name ? { role: getRole(name) } : { role: 'cantonbft', reads: name };
      return [database, { ...kind, postgres: { url: server.url(database), volume } }] as const;
    });
  };
  const toCommand = (verb: string, name: string) => `curl -fsS --noproxy 127.0.0.1 ${supervisor}/${verb}/${name}`;
  const toNode = (name: string, names: readonly NodeName[]) => ({
    name,
    protocol: 'canton',
    components: Object.fromEntries(names.flatMap(toComponents)),
    deployment: isSequencer(name)
      ? { commands: { start: toCommand('start', name), stop: toCommand('stop', name) } }
      : undefined,
  });

  return {
    network: `four-${layout}`,
    vault: { folder: './vault' },
    encryption: 'none',
    signing: { keyFile: './signing-key.pem' },
    nodes: [...groupByConfiguredNode(NODES, layout)].map(([name, names]) => toNode(name, names)),
  };
}

/** Answers `/start/NAME` and `/stop/NAME` on loopback. */
async function startSupervisor(network: Network, starts: string[]) {
  const server = createServer((request, response) => {
    const [, verb, name = ''] = request.url?.split('/') ?? [];
    const names = SEQUENCERS.filter((each) => each === name);
    if (verb === 'start') starts.push(name);

    (verb === 'start' ? network.start(names) : network.stop(names)).then(
      () => response.end(),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');

  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}`, close: () => server[Symbol.asyncDispose]() };
}

interface ManualStep {
  readonly id: string;
  readonly detail: string | null;
  readonly directions: readonly { readonly run: string }[];
}

/** The nodes that a text names, in its order. */
const listNamed = (text = ''): NodeName[] =>
  [...new Set(text.match(/\w+/g))].flatMap((word) => NODES.filter((name) => name === word));

/** The operator knows only what the step says. No DAR or key is ever added, so none is added again. */
async function doManualStep(network: Network, layout: Layout, step: ManualStep, starts: string[]): Promise<void> {
  const { id, detail, directions } = step;
  const [first] = directions;
  const start = async (names: readonly NodeName[]) => {
    starts.push(names.join(' + '));
    await network.start(names);
  };
  const ofNode = NODES.filter((name) => id.endsWith(`-${getConfiguredNode(name, layout)}`));
  const concerned = first?.run.includes(' only ') === true && id.endsWith(`-${WHOLE}`) ? listNamed(first.run) : ofNode;

  if (/^(additions-|offline-|outside-members$)/.test(id)) return;
  if (id === 'start-newest-sequencers') return start(listNamed(detail?.split(' must run')[0]));
  if (id.startsWith('stop-')) return network.stop(concerned);
  if (id.startsWith('release-')) return writeFile(join(network.host.folder, 'no-pod'), '');

  if (id.startsWith('restart-')) {
    for (const name of listNamed(detail ?? first?.run)) {
      await network.stop([name]);
      await start([name]);
    }
  } else if (id.startsWith('postgres-')) {
    await rm(join(network.host.folder, 'no-pod'), { force: true });
    for (const server of new Set(ofNode.map(network.getServer))) await server.start();
  } else if (id.startsWith('start-')) {
    await start(concerned);
    for (const name of concerned.filter((each) => getRole(each) === 'participant'))
      await network.starts.measure(() => network.insist(() => `reconnect ${name}`));
  } else throw new Error(`an unexpected step: ${id}: ${detail}`);
}
