import { parseAllDocuments } from 'yaml';
import { runProgram } from './tools.ts';

interface Volume {
  readonly name: string;
  readonly configMap?: { readonly name: string };
  readonly secret?: { readonly secretName: string; readonly defaultMode?: number };
  readonly projected?: { readonly defaultMode?: number; readonly sources: readonly { secret: { name: string } }[] };
  readonly persistentVolumeClaim?: { readonly claimName: string };
}

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly secretKeyRef: { readonly name: string; readonly key: string } };
}

export interface Pod {
  readonly securityContext: { readonly runAsUser: number; readonly runAsGroup: number; readonly fsGroup?: number };
  readonly volumes: readonly Volume[];
  readonly containers: readonly [
    {
      readonly args: readonly string[];
      readonly env?: readonly Variable[];
      readonly securityContext: { readonly readOnlyRootFilesystem: boolean };
      readonly volumeMounts: readonly { name: string; mountPath: string; readOnly?: boolean }[];
      readonly livenessProbe?: { readonly httpGet: { readonly path: string } };
    },
  ];
}

/** The fields of a Kubernetes object that tests read. */
export interface Resource {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: { readonly replicas?: number; readonly template?: { readonly spec: Pod } };
}

export const CHART = 'deploy/helm';

export function renderChart(values: object): Resource[] {
  const input = JSON.stringify({ image: { repository: 'example.test/ledgerhold' }, ...values });
  const text = runProgram(['helm', 'template', 'backup', CHART, '--namespace', 'ledger', '--values', '-'], input);
  return parseAllDocuments(text).map((document) => document.toJS() as Resource);
}

export function findResource(resources: readonly Resource[], kind: string): Resource {
  const found = resources.find((each) => each.kind === kind);
  if (found === undefined) throw new Error(`the chart has rendered no ${kind}`);
  return found;
}
