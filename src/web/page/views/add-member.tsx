import { useState } from 'preact/hooks';
import type { ViewData } from '#features/console/contract.ts';
import { ConfirmButton } from '../components/buttons.tsx';
import { Snippet } from '../components/layout.tsx';
import { Text } from '../components/text.tsx';
import type { Fields } from '../form.ts';
import { isAllowed, startAction } from '../store.ts';

type Candidates = ViewData<'members'>['candidates'];

export function AddMemberButton({ candidates }: { candidates: Candidates }) {
  // What was typed stays until the server has accepted it.
  const [draft, setDraft] = useState<Fields>({});
  const addMember = async (fields: Fields) => {
    const { member, ...destination } = fields;
    if (member === undefined) return;
    setDraft(fields);
    if (await startAction({ kind: 'add-member', member, ...destination }, `Add ${member}`)) setDraft({});
  };
  if (!isAllowed('add-member')) return null;
  return (
    <ConfirmButton
      label="Add member"
      question="Add a member"
      onConfirm={(fields) => void addMember(fields)}
      isPrimary
      canConfirm={candidates.length > 0}
    >
      <MemberFields candidates={candidates} draft={draft} />
    </ConfirmButton>
  );
}

function MemberFields({ candidates, draft }: { candidates: Candidates; draft: Fields }) {
  const [name, setName] = useState(draft['member']);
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
      <p>If its destination passes a check, it receives {chosen.receives}. That cannot be taken back.</p>
      <label>
        Name
        <select name="member" value={chosen.member} onChange={({ currentTarget }) => setName(currentTarget.value)}>
          {candidates.map(({ member }) => (
            <option key={member}>{member}</option>
          ))}
        </select>
      </label>
      {chosen.hasLeft && <p>It has left the network. If that was its own choice, adding it overrides that choice.</p>}
      {chosen.inviteCommand !== null && (
        <BucketFields
          key={chosen.member}
          inviteCommand={chosen.inviteCommand}
          draft={chosen.member === draft['member'] ? draft : {}}
        />
      )}
    </>
  );
}

const BucketFields = ({ inviteCommand, draft }: { inviteCommand: string; draft: Fields }) => (
  <>
    <p>The config has only its AWS account. Name a bucket in that account. If it has none yet, invite it instead:</p>
    <Snippet text={inviteCommand} />
    <label>
      Bucket
      <input name="bucket" defaultValue={draft['bucket']} required />
    </label>
    <label>
      Region
      <input name="region" defaultValue={draft['region']} placeholder="eu-central-1" required />
    </label>
    <label>
      ARN of the bucket’s KMS key, if it has one
      <input name="kmsKey" defaultValue={draft['kmsKey']} />
    </label>
  </>
);
