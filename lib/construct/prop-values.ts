import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager';
import { Construct } from 'constructs';
import type { ChainProps, Database, NodeProps, ProbeProps, Settings } from '../props.ts';

export type AnyNodeProps = NodeProps | ChainProps;

export const isChain = (node: AnyNodeProps): node is ChainProps => node.protocol === 'ethereum';

/** The probe that a node asks for. */
export const getRequestedProbe = ({ probe }: NodeProps): ProbeProps | undefined =>
  typeof probe === 'boolean' ? (probe ? {} : undefined) : probe;

const hasField = (value: unknown, name: string): boolean => Construct.isConstruct(value) && name in value;
export const isSecret = (value: unknown): value is ISecret => hasField(value, 'secretArn');
export const isDatabase = (value: unknown): value is Database =>
  hasField(value, 'instanceIdentifier') || hasField(value, 'clusterIdentifier');

export const isPlainObject = (value: unknown): value is Settings =>
  Object.prototype.toString.call(value) === '[object Object]' &&
  Object.getPrototypeOf(Object.getPrototypeOf(value) ?? {}) === null;

/** Merges objects at every depth. Of other values, the second wins. */
export function merge(base: Settings, more: Settings = {}): Settings {
  const entries = Object.entries(more).map(([key, value]) => {
    const old = base[key];
    return [key, isPlainObject(old) && isPlainObject(value) ? merge(old, value) : (value ?? old)];
  });
  return { ...base, ...Object.fromEntries(entries) };
}
