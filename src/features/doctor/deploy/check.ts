import type { SetNode } from '../../../config/nodes.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { type Check, type Finding, findingsOf, warn } from '../check.ts';

/** What is known before anything is deployed. The config need not name a vault yet. */
export interface DeployContext {
  readonly loaded: LoadedConfig;
  /** Enabled nodes. */
  readonly nodes: readonly { readonly node: SetNode }[];
}

/** A check before the first deployment. It changes nothing. */
export type DeployCheck = Pick<Check, 'id' | 'title'> & {
  run(context: DeployContext): Promise<readonly Finding[]>;
};

/** Our errors keep the name that AWS gives to a missing right. */
const DENIED = /AccessDenied|Forbidden|UnauthorizedOperation|HTTP 403/;

/** Like `findingsOf`. What these credentials may not ask is not checked, and no fault. */
export async function findingsIfAllowed(find: () => Promise<readonly Finding[]>): Promise<readonly Finding[]> {
  const findings = await findingsOf(find);
  return findings.map((finding) =>
    finding.level !== 'ok' && DENIED.test(finding.text)
      ? warn(`not checked: ${finding.text}`, 'Run this again with credentials that may read everything in the account.')
      : finding,
  );
}
