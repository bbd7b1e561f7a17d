import { tryRead } from '#core/errors.ts';
import { isProjectKnown } from '#core/restore/compose-call.ts';
import type { RunState } from '#features/restore/contracts/recovery.ts';
import { resolveDeployment } from '#features/restore/deployment/open.ts';
import { isWithin } from '#protocols/ethereum/restore/mounts.ts';
import { compareImages } from './compare-images.ts';
import { askClient } from './compatible-client.ts';
import { getServiceImage, readComposeModel } from './compose-service.ts';
import { DatadirNotMounted, NodeUnsuited } from './errors.ts';
import { locateConfigFile } from './import-options.ts';
import type { Job } from './job.ts';
import { findMountProblem } from './mounted-datadir.ts';
import { type ReadHostFile, tryReadHostFile } from './service-client.ts';
import { findChainNode } from './settings.ts';
import { describeUnsavedFiles, listUnsavedFiles } from './unsaved-files.ts';

/**
 * Checks before the stop that the node could start on the restored directory. `missing`: the files that the vault will
 * put back. Rejects with `DatadirNotMounted` or `NodeUnsuited`.
 */
export async function checkNodeSetup(
  job: Job,
  run: RunState,
  missing: ReadonlyMap<string, Uint8Array> = new Map(),
): Promise<void> {
  const readHostFile: ReadHostFile = (path) => {
    const bytes = missing.get(path);
    return bytes === undefined ? tryReadHostFile(path) : Buffer.from(bytes).toString();
  };

  warnOfUnsavedFiles(job, run, readHostFile);
  await assertDatadirMounted(job, run, readHostFile);
  await assertImageSuits(job, run);
}

async function assertImageSuits({ plan, paths }: Job, { ctx }: RunState): Promise<void> {
  const { client } = plan;
  const { binary, container } = paths;
  const { compose: project } = resolveDeployment(ctx, findChainNode(ctx.config, plan.node)?.deployment);
  if (project === undefined || container?.service === undefined) return;

  const { image, service } = container;
  const askVersion = async (asked: string) =>
    (await askClient(client, { binary, container: { image: asked } }, ctx.childEnv)).version;

  const read = await tryRead(async () => {
    const serviceImage = getServiceImage(await readComposeModel(ctx, project, service), service);
    return compareImages({ client, image, serviceImage, askVersion });
  });
  if (read.failure !== undefined) {
    const message = `whether ${image} is newer than the node’s image was not checked: ${read.failure.message}`;
    return ctx.report({ type: 'warning', message });
  }

  const [difference] = read.value;
  if (difference !== undefined) throw new NodeUnsuited(difference.text, difference.remedy);
}

function warnOfUnsavedFiles({ plan, paths, identity }: Job, { ctx }: RunState, readHostFile: ReadHostFile): void {
  const setup = { client: plan.client, places: paths, environment: ctx.childEnv };
  const configFile = locateConfigFile(setup);
  const stored = [...(identity?.files ?? [])].flatMap(([path, record]) => (record === undefined ? [] : path));

  const unsaved = listUnsavedFiles({
    ...setup,
    configText: configFile === undefined ? undefined : readHostFile(configFile),
    isBackedUp: (path) => stored.some((each) => isWithin(each, identity?.locate(path) ?? path)),
    isKeyKeptElsewhere: findChainNode(ctx.config, plan.node)?.restore?.keyKeptElsewhere === true,
  });
  if (unsaved.length === 0) return;

  const message = `${describeUnsavedFiles(unsaved)}. Make sure that they are in place before the node starts.`;
  ctx.report({ type: 'warning', message });
}

async function assertDatadirMounted(
  { plan, paths }: Job,
  { ctx }: RunState,
  readHostFile: ReadHostFile,
): Promise<void> {
  const node = findChainNode(ctx.config, plan.node);
  const { compose: project } = resolveDeployment(ctx, node?.deployment);
  if (project === undefined) return;

  const container = node?.restore?.container;
  if (container === undefined && !isProjectKnown(project)) return;

  const { datadir, args, binary: program } = paths;
  const question = { client: plan.client, project, service: container?.service, datadir, args, program, readHostFile };
  const read = await tryRead(() => findMountProblem(ctx, question));
  if (read.failure !== undefined) {
    const message = `whether the node’s service mounts ${datadir} was not checked: ${read.failure.message}`;
    return ctx.report({ type: 'warning', message });
  }

  const problem = read.value;
  if (problem === undefined) return;
  if (container !== undefined)
    throw new DatadirNotMounted(`the node would not see the restored blocks: ${problem.text}`, problem.remedy);

  // With a client on the host, the start script may hand the directory over in another way.
  ctx.report({ type: 'warning', message: `${problem.text}. ${problem.remedy}` });
}
