/** The contents that we have set to `Retain`, so that their snapshots outlast the namespace. Only these are ours to free. */

import * as z from 'zod';
import type { Kubectl } from './kubectl.ts';

/** The label and annotations on every snapshot, which identify the attempt that took it. */
export const NODE_LABEL = 'ledgerhold/node';
export const ATTEMPT = { network: 'ledgerhold/network', slot: 'ledgerhold/slot', fence: 'ledgerhold/fence' } as const;

/** The API server cuts a longer `generateName` to this length. */
export const getSnapshotNamePrefix = (node: string): string => `ledgerhold-${node}-`.slice(0, 58);

/** The label with the node's name on each content that we have set to `Retain`. */
export const RETAINED_LABEL = 'ledgerhold/retained-for';

const Texts = z.record(z.string(), z.string());

const SnapshotContent = z.object({
  metadata: z.object({
    name: z.string(),
    deletionTimestamp: z.string().optional(),
    labels: Texts.default({}),
    annotations: Texts.default({}),
  }),
  spec: z.object({
    deletionPolicy: z.string(),
    volumeSnapshotRef: z.object({ namespace: z.string(), name: z.string() }).partial().default({}),
  }),
  status: z.object({ snapshotHandle: z.string().optional(), readyToUse: z.boolean().optional() }).optional(),
});
export type SnapshotContent = z.infer<typeof SnapshotContent>;

/** Lists the cluster's contents, except those being deleted. `filters`: options of `kubectl get`. */
export async function listContents(kubectl: Kubectl, ...filters: string[]): Promise<SnapshotContent[]> {
  const list = z.object({ items: z.array(SnapshotContent) });
  const { items } = await kubectl.runJson(['get', 'volumesnapshotcontents', ...filters], list);
  return items.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
}

/** Lists the contents that we have retained for snapshots in this namespace: those of one node, or of all. */
export async function listOwnContents(kubectl: Kubectl, namespace: string, node?: string): Promise<SnapshotContent[]> {
  const filters = node === undefined ? [] : [`--selector=${RETAINED_LABEL}=${node}`];
  const contents = await listContents(kubectl, ...filters);
  return contents.filter((each) => isOwnContent(each) && each.spec.volumeSnapshotRef.namespace === namespace);
}

export const isOwnContent = ({ metadata }: SnapshotContent): boolean => RETAINED_LABEL in metadata.labels;

/** The annotations of a snapshot or a content that identify its attempt. */
export const selectAttemptAnnotations = (annotations: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(Object.entries(annotations).filter(([key]) => Object.values<string>(ATTEMPT).includes(key)));

/** Sets a content to `Retain`, and marks it in the same request, so that retention finds it without its snapshot. */
export function retainContent(
  kubectl: Kubectl,
  name: string,
  node: string,
  annotations: Readonly<Record<string, string>>,
): Promise<void> {
  const metadata = { labels: { [RETAINED_LABEL]: node }, annotations: selectAttemptAnnotations(annotations) };
  return patchContent(kubectl, name, { metadata, spec: { deletionPolicy: 'Retain' } });
}

/** Deletes a snapshot, and has the storage delete its data if we have retained that. Idempotent. */
export async function removeSnapshot(kubectl: Kubectl, namespace: string, name: string): Promise<void> {
  const own = await listOwnContents(kubectl, namespace);
  const contents = own.filter(({ spec }) => spec.volumeSnapshotRef.name === name).map(({ metadata }) => metadata.name);

  for (const content of contents) await patchContent(kubectl, content, { spec: { deletionPolicy: 'Delete' } });
  await kubectl.remove('volumesnapshot', name);
  // No controller deletes a content whose snapshot has gone with its namespace.
  for (const content of contents) await kubectl.remove('volumesnapshotcontent', content);
}

async function patchContent(kubectl: Kubectl, name: string, patch: object): Promise<void> {
  const args = ['patch', 'volumesnapshotcontent', name, '--type=merge', `--patch=${JSON.stringify(patch)}`];
  await kubectl.runJson(args, z.object({}));
}
