import { shellWord } from '../shell-word.ts';
import type { Command } from './plan.ts';

/** A volume that comes back from its snapshot. */
export interface LostVolume {
  readonly namespace: string;
  readonly claim: string;
  /** Of the kubeconfig. */
  readonly context?: string | undefined;
  /** The name of the snapshot. */
  readonly snapshot: string;
  /** Its components, for people. */
  readonly components: readonly string[];
  /** Whether it has the files of a PostgreSQL server. */
  readonly isServer: boolean;
  /** The command that writes the new claim to `file`. */
  readonly fetch: string;
  readonly file: string;
}

/**
 * The commands for a person whose node is stopped, in order. The old volume is kept, and its claim is deleted only when all that
 * replaces it is there.
 */
export function volumeSteps(volume: LostVolume): Command[] {
  const { namespace, claim, context, snapshot, components, isServer, fetch, file } = volume;
  const place = context === undefined ? '' : ` --context ${shellWord(context)}`;
  const kubectl = `kubectl${place} -n ${shellWord(namespace)}`;
  const pvc = `pvc ${shellWord(claim)}`;
  const keep = shellWord(JSON.stringify({ spec: { persistentVolumeReclaimPolicy: 'Retain' } }));
  return [
    { run: `# end every pod that uses ${namespace}/${claim}`, why: `this volume has ${components.join(' and ')}` },
    { run: fetch, why: 'get the new claim from the vault' },
    {
      run: `${kubectl} get volumesnapshot ${shellWord(snapshot)}`,
      why: 'see that the snapshot is there. If it is not, go no further: choose another set',
    },
    {
      run: `${kubectl} patch pv "$(${kubectl} get ${pvc} -o jsonpath='{.spec.volumeName}')" -p ${keep}`,
      why: 'keep the old volume when its claim is deleted',
    },
    { run: `${kubectl} delete ${pvc}`, why: 'delete the old claim' },
    { run: `${kubectl} apply -f ${shellWord(file)}`, why: 'make the volume from its snapshot' },
    ...(isServer ? [{ run: '# start the PostgreSQL that uses it', why: 'the node itself must wait' }] : []),
  ];
}
