import type { fetchLockModes } from '#aws/account/account-before-deploy.ts';
import { type CheckFinding, toFailFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import type { DeployCheck } from './check.ts';

export type LockInspector = typeof fetchLockModes;

/** Fails if a retained vault cannot lock files. Warns if it locks files for longer, or more strictly, than the config says. */
export const createRetainedObjectLockCheck = (loadLockInspector: () => Promise<LockInspector>): DeployCheck => ({
  id: 'lock',
  title: 'earlier vault’s Object Lock',
  run: async ({ config }) => {
    const { aws, network } = config;
    if (aws?.retained?.bucket === undefined) return [];
    const { region, account, objectLock } = aws;
    const { bucket } = aws.retained;
    const { isEnabled, byDefault, records } = await (await loadLockInspector())({ bucket, network, account, region });
    if (!isEnabled) {
      const remedy = 'Turn on versioning, then Object Lock (`aws s3api put-object-lock-configuration`).';
      return [
        toFailFinding('OBJECT_LOCK_MISSING', `${bucket} has no Object Lock, so no deployed step could write`, remedy),
      ];
    }
    const findings: CheckFinding[] = [];
    if (byDefault !== undefined) {
      const remedy = `Remove the default: \`aws s3api put-object-lock-configuration --bucket ${bucket} --object-lock-configuration ObjectLockEnabled=Enabled\`.`;
      const text = `${bucket} locks every new file in ${byDefault.toLowerCase()} mode, also those that retention must remove`;
      findings.push(toWarnFinding('DEFAULT_LOCK_SET', text, remedy));
    }
    if (records === 'COMPLIANCE' && objectLock?.mode !== 'compliance') {
      const text = `the records in ${bucket} are locked in compliance mode, and new ones will be in governance mode`;
      findings.push(
        toWarnFinding('LOCK_MODE_WEAKER', text, 'To keep compliance mode, set `aws.objectLock: { mode: compliance }`.'),
      );
    }
    return findings.length > 0 ? findings : [toOkFinding(`${bucket} locks files as the config says`)];
  },
});
