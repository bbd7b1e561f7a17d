import type { KeySecretProblem } from '#core/chain/key-secrets.ts';
import { type CheckFinding, toFailFinding, toWarnFinding } from '#core/checks/results.ts';
import { openKeySecretProblems } from '../chain/key-secrets.ts';
import type { VaultCheck } from './inspect.ts';

/** Reports what the last backup has found about the validators' keys in Secrets Manager. */
export const keySecretsCheck: VaultCheck = {
  id: 'key-secrets',
  title: 'validator keys',
  needs: 'vault',
  appliesTo: ({ hasKeySecrets }) => hasKeySecrets === true,
  run: async ({ name }, { vault, readTrust }) => {
    const problems = await openKeySecretProblems(vault, name, { trust: await readTrust() }).read();
    if (problems !== null) return problems.map((problem) => toFinding(name, problem));

    const text = `${name}: no backup has read the validators’ keys yet`;
    return [toWarnFinding('KEY_SECRETS_UNREAD', text, `Run \`ledgerhold backup --node ${name}\`.`)];
  },
};

function toFinding(node: string, problem: KeySecretProblem): CheckFinding {
  const text = `${node}: ${problem.text}`;
  const remedy = `${problem.remedy} Then run \`ledgerhold backup --node ${node}\`.`;

  if (problem.kind === 'not-stored') return toFailFinding('KEY_SECRET_NOT_STORED', text, remedy);
  return toWarnFinding(problem.kind === 'unmatched' ? 'KEY_SECRET_UNMATCHED' : 'KEY_SECRET_UNCHECKED', text, remedy);
}
