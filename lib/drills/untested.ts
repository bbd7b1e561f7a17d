import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { MAX_TASK_NODES, planCopyDrillTasks, planDrillTasks } from '#config/aws/drill-tasks.ts';
import { getDrilledNodes } from '#config/aws/drilled-nodes.ts';
import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import type { Remark } from '../app/remarks.ts';

const PROPS = ['`testRestoreInFargate: {}`', '`clientImage`', '`secondVault.testRestore`'];
const KEYS = ['`aws.drills: { every: 30 days, fargate: {} }`', '`restore.image`', '`secondVault.drills`'];

/** A note, because no setting of this network would resolve it. */
const TOO_MANY_COPIES: Remark = {
  id: 'ledgerhold:untested-copies',
  text: `no test restores the second vault’s copies, because the second account can test networks of at most ${MAX_TASK_NODES} nodes. Rehearse a recovery there: see docs/second-vault.md#test-a-restore-of-the-copies.`,
  warns: false,
};

/** Tests in Fargate need Docker, so they are not on by default. These warnings name what is never restored. */
export function listUntestedRemarks(config: Config, hasProps: boolean, hasDefaultTests = false): Remark[] {
  const [tasks, image, copies] = hasProps ? PROPS : KEYS;
  const captured = getCaptureSources(config);
  const has = (node: string, kind: string) => Object.values(captured[node] ?? {}).some((source) => kind in source);
  const chains: string[] = config.nodes.filter(isChainNode).map(({ name }) => name);
  const listOthers = (tested: readonly { readonly node: string }[] = []) =>
    config.nodes.flatMap(({ name, enabled }) => (enabled && !tested.some(({ node }) => node === name) ? name : []));
  const warn = (id: string, names: readonly string[], what: string, remedy: string): Remark[] => {
    const more = names.some((name) => chains.includes(name)) ? `, and give each chain its ${image}` : '';
    const text = `${what} ${names.join(', ')}. ${remedy}${more}: see docs/aws/test.md.`;
    return names.length === 0 ? [] : [{ id: `ledgerhold:${id}`, text, warns: true }];
  };
  const others = listOthers(planDrillTasks(config)?.nodes).filter((name) => !has(name, 'elsewhere'));
  const untested = others.filter((name) => chains.includes(name) || (has(name, 'dump') && !has(name, 'rds')));
  const mixed = others.filter((name) => has(name, 'dump') && has(name, 'rds'));
  const { drills } = config.aws ?? {};
  const leftOut = listOthers([...getDrilledNodes(config), ...(planDrillTasks(config)?.nodes ?? [])]);
  const isIdle = leftOut.length === listOthers().length;
  const ignored =
    drills === undefined || hasDefaultTests ? [] : leftOut.filter((name) => isIdle || !untested.includes(name));
  const copied = isSecondVaultCopiedOnAws(config) ? listOthers(planCopyDrillTasks(config)?.nodes) : [];
  const canTestCopies = copied.length <= MAX_TASK_NODES;
  return [
    ...warn('untested', untested, 'no test on AWS restores', `Set ${tasks}`),
    ...warn('untested-dumps', mixed, 'tests on AWS do not restore the dumps of', 'Keep a node’s databases of one kind'),
    ...warn('idle-tests', ignored, 'the requested restore tests leave out', 'Test in Fargate, or with `serve`'),
    ...(canTestCopies
      ? warn('untested-copies', copied, 'no test restores the second vault’s copies of', `Set ${copies}`)
      : [TOO_MANY_COPIES]),
  ];
}
