import type { LoadProgress } from '#core/restore/progress.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import type { IsolatedServer, LoadDump } from '#io/postgres/servers/isolated.ts';
import type { KindTest, SetTest, TestPart } from '../../contracts/set-test.ts';
import { openArtifactForRestore } from '../../shared/open-artifact.ts';
import { parseReadingOrThrow } from '../../shared/reading.ts';
import { formatServerAddress } from '../../shared/server-address.ts';
import { restoreDatabasesOfSet } from './load/restore.ts';

/** Loads dumps into temporary servers. Those of the same form and version share one. */
export function openDumpTest(test: SetTest): Required<KindTest> {
  const { set, options, runStep, logins, started } = test;
  const servers = new Map<string, IsolatedServer>();
  const getKey = ({ artifact, major }: TestPart): string => `${artifact.content} of ${major}`;
  const start = async (part: TestPart) => {
    const value = await options.startServer({ ...part, content: part.artifact.content });
    servers.set(getKey(part), value);
    started.push(value);
    return { value, text: value.title };
  };
  const restore = async ({ component, role, artifact }: TestPart, server: IsolatedServer) => {
    const { size } = artifact.plain;
    const onProgress = (progress: LoadProgress) => options.onProgress?.(component, progress, size);
    const load = createDumpLoader(test, component, onProgress);
    const open = () => openArtifactForRestore(options, artifact);
    const beyond = await server.restore(component, artifact.content, open, { ...options, onProgress, load });
    const facts = await server.queryFacts(component, set.protocol.positions.queries);
    const login = server.getLogin(component);
    if (login !== undefined) logins.set(component, login);
    const text = beyond === undefined ? formatBytes(size) : `${formatBytes(size)}, as a superuser: ${beyond}`;
    return { value: parseReadingOrThrow(component, role, facts, set.protocol), text };
  };
  return {
    prepare: async (part) => {
      if (!servers.has(getKey(part)))
        await runStep('start a server of its own', () => start(part), { kind: 'prepare' });
    },
    restore: async (part) => {
      const server = servers.get(getKey(part));
      return server && runStep(`restore ${part.component}`, () => restore(part, server), { kind: 'load' });
    },
  };
}

/**
 * The data step of a recovery, with a plan whose only target is a temporary server. So a test meets every refusal that
 * `restore run` would meet on a new server.
 */
function createDumpLoader(
  { set, plan, options, rowCounts }: SetTest,
  component: string,
  onProgress: (progress: LoadProgress) => void,
): LoadDump {
  return async (source) => {
    const components = plan.components
      .filter((each) => each.component === component)
      .map((each) => ({ ...each, target: { ...each.target, server: formatServerAddress(source) } }));
    const restored = await restoreDatabasesOfSet({ ...plan, components }, set, {
      ...options,
      source: () => source,
      fencedBy: 'a restore test',
      // The roles of a temporary server are not those of the node's server.
      acceptsLockout: true,
      // A full disk harms only the temporary server.
      acceptsLowDisk: true,
      onStep: (step) => step.kind === 'restoring' && onProgress(step),
    });

    for (const { compared } of restored) if (compared !== undefined) rowCounts.set(component, compared);
    return restored.flatMap(({ leftOut }) => leftOut);
  };
}
