import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import type { Remark } from '../app/remarks.ts';
import type { LedgerholdProps } from '../props.ts';

/** Warns of props that do nothing for these kinds of nodes. Released apps deploy with them, so they are not refused. */
export function listIdlePropRemarks(props: LedgerholdProps, config: Config): Remark[] {
  const sources = Object.values(getCaptureSources(config)).flatMap((each) => Object.values(each));
  const neverExpires = config.nodes.every(isChainNode) && 'a chain is restored from all its files, so none expires';
  const encryptsNothing = sources.every((each) => 'rds' in each) && 'only dumps, identities and keys are encrypted so';
  const storesKeys = config.nodes.filter(isChainNode).some(({ restore }) => restore?.keySecrets?.[0] !== undefined);
  const reasons = {
    retention: props.retention && neverExpires,
    'secondVault.retention': props.secondVault?.retention && neverExpires,
    recipients: props.recipients && !storesKeys && encryptsNothing,
    encryptionKey: props.encryptionKey && encryptsNothing,
    members: props.members?.[0] && !config.nodes.some(isChainNode) && 'members receive only chains',
    'retained.second': props.retained?.second && !config.secondVault && 'there is no second vault',
  };
  return Object.entries(reasons).flatMap(([name, why]) =>
    why ? { id: `ledgerhold:idle-${name}`, text: `\`${name}\` does nothing for these nodes: ${why}`, warns: true } : [],
  );
}
