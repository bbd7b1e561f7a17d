import { quoteShellArg } from '../text/shell-quote.ts';
import { formatKubectl } from './deployments.ts';
import type { Command } from './plan.ts';

/** A Kubernetes volume to restore from its snapshot. */
export interface LostVolume {
  readonly namespace: string;
  readonly claim: string;
  /** The kubeconfig context. */
  readonly context?: string | undefined;
  /** The name of the snapshot. */
  readonly snapshot: string;
  /** The components stored on the volume, for display. */
  readonly components: readonly string[];
  /** Whether the volume holds a PostgreSQL server's data directory. */
  readonly isServer: boolean;
  /** The command that writes the new claim to `file`. */
  readonly fetch: string;
  readonly file: string;
}

/**
 * Builds the commands that restore a volume while the node is stopped. The old volume is kept, and its claim is deleted
 * only after the snapshot and the new claim are known to be available.
 */
export function buildKubernetesVolumeRestoreCommands(volume: LostVolume): Command[] {
  const { namespace, claim, context, snapshot, components, isServer, fetch, file } = volume;
  const kubectl = formatKubectl({ context, namespace });
  const pvc = `pvc ${quoteShellArg(claim)}`;
  const keep = quoteShellArg(JSON.stringify({ spec: { persistentVolumeReclaimPolicy: 'Retain' } }));
  return [
    { run: `# stop every pod that uses ${namespace}/${claim}`, why: `this volume has ${components.join(' and ')}` },
    {
      run: fetch,
      why: 'get the new claim from the vault. `restore apply --replace-claims` does this and the kubectl steps',
    },
    {
      run: `${kubectl} get volumesnapshot ${quoteShellArg(snapshot)}`,
      why: 'check that the snapshot exists and is READYTOUSE. If not, go no further. If it is gone, `restore run` brings back a retained one',
    },
    {
      run: `${kubectl} patch pv "$(${kubectl} get ${pvc} -o jsonpath='{.spec.volumeName}')" -p ${keep}`,
      why: 'keep the old volume when its claim is deleted. If the claim is gone, skip this step and the next',
    },
    {
      run: `${kubectl} delete ${pvc}`,
      why: `delete the old claim. If it has grown since the backup, first write its size into ${file}`,
    },
    { run: `${kubectl} apply -f ${quoteShellArg(file)}`, why: 'make the volume from its snapshot' },
    ...(isServer ? [{ run: '# start the PostgreSQL that uses it', why: 'the node itself must wait' }] : []),
  ];
}
