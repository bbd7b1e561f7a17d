import { useState } from 'preact/hooks';
import type { ViewData } from '#features/console/contract.ts';
import { ConfirmButton } from '../components/buttons.tsx';
import { Snippet } from '../components/layout.tsx';
import { Text } from '../components/text.tsx';
import type { Fields } from '../form.ts';
import { isAllowed, startAction } from '../store.ts';

type Candidates = ViewData<'members'>['candidates'];

function addMember({ member, ...destination }: Fields): void {
  if (member !== undefined) void startAction({ kind: 'add-member', member, ...destination }, `Add ${member}`);
}

export function AddMemberButton({ candidates }: { candidates: Candidates }) {
  if (!isAllowed('add-member')) return null;
  return (
    <ConfirmButton
      label="Add member"
      question="Add a member"
      onConfirm={addMember}
      isPrimary
      canConfirm={candidates.length > 0}
    >
      <MemberFields candidates={candidates} />
    </ConfirmButton>
  );
}

function MemberFields({ candidates }: { candidates: Candidates }) {
  const [name, setName] = useState<string | undefined>(undefined);
  const chosen = candidates.find(({ member }) => member === name) ?? candidates[0];
  if (chosen === undefined) {
    return (
      <p>
        <Text text="The config has no member that is not added yet. List one under `members`, and restart the console." />
      </p>
    );
  }

  return (
    <>
      <p>Its destination is checked. Then it receives every file of the chain, which cannot be taken back.</p>
      <label>
        Name
        <select name="member" value={chosen.member} onChange={({ currentTarget }) => setName(currentTarget.value)}>
          {candidates.map(({ member }) => (
            <option key={member}>{member}</option>
          ))}
        </select>
      </label>
      {chosen.hasLeft && <p>It has left the network. If that was its own choice, adding it overrides that choice.</p>}
      {chosen.inviteCommand !== null && <BucketFields key={chosen.member} inviteCommand={chosen.inviteCommand} />}
    </>
  );
}

const BucketFields = ({ inviteCommand }: { inviteCommand: string }) => (
  <>
    <p>The config has only its AWS account. Name a bucket in that account. If it has none yet, invite it instead:</p>
    <Snippet text={inviteCommand} />
    <label>
      Bucket
      <input name="bucket" required />
    </label>
    <label>
      Region
      <input name="region" placeholder="eu-central-1" required />
    </label>
    <label>
      ARN of the bucket’s KMS key, if it has one
      <input name="kmsKey" />
    </label>
  </>
);
