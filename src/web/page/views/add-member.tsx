import { useState } from 'preact/hooks';
import { ConfirmButton } from '../components/buttons.tsx';
import type { Fields } from '../form.ts';
import { isAllowed, startAction } from '../store.ts';

/** The fields of each kind of destination: name, label, and whether it is required. */
const DESTINATIONS = {
  'As in the config': [],
  'A bucket in the member’s AWS account': [
    ['bucket', 'Bucket', true],
    ['region', 'Region', true],
    ['kmsKey', 'ARN of the bucket’s KMS key, if it has one', false],
  ],
} as const;

function addMember({ member = '', ...destination }: Fields): void {
  void startAction({ kind: 'add-member', member, ...destination }, `Add ${member}`);
}

export function AddMemberButton() {
  const [kind, setKind] = useState<keyof typeof DESTINATIONS>('As in the config');
  if (!isAllowed('add-member')) return null;
  return (
    <ConfirmButton label="Add member" question="Add a member" onConfirm={addMember} isPrimary>
      <p>
        The config must list it. Its destination is checked. Then it receives every file of the chain, which cannot be
        taken back.
      </p>
      <label>
        Name: lower-case letters, digits and hyphens
        <input name="member" required maxLength={40} pattern="[a-z0-9\-]+" />
      </label>
      <label>
        Destination
        <select value={kind} onChange={({ currentTarget }) => setKind(currentTarget.value as typeof kind)}>
          {Object.keys(DESTINATIONS).map((each) => (
            <option key={each}>{each}</option>
          ))}
        </select>
      </label>
      {DESTINATIONS[kind].map(([name, label, isRequired]) => (
        <label key={name}>
          {label}
          <input name={name} required={isRequired} />
        </label>
      ))}
    </ConfirmButton>
  );
}
