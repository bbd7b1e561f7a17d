import type { ViewData } from '#features/console/contract.ts';
import { ActionButton, ConfirmButton } from '../components/buttons.tsx';
import type { Fields } from '../form.ts';
import { startAction } from '../store.ts';

type Member = ViewData<'members'>['members'][number];

export function MemberActions({ member: row }: { member: Member }) {
  const { member, state, destination, isTarget, standing } = row;
  if (state === 'left') return <>–</>;

  const isEnabled = destination !== null && standing.phase !== 'disabled';
  const isReceiving = isTarget && (state === 'active' || state === 'degraded');
  const hasLostFiles = standing.next?.argv?.includes('--again') === true;
  return (
    <div class="buttons">
      {destination !== null && <ActionButton action={{ kind: 'check', member }} label="Check" subject={member} />}
      {isEnabled && isReceiving && (
        <ActionButton action={{ kind: 'deliver', member }} label="Deliver" subject={`to ${member}`} />
      )}
      {isEnabled && !isReceiving && <ResumeButton {...row} />}
      {hasLostFiles && <DeliverAgainButton {...row} />}
      {isEnabled && standing.phase !== 'suspended' && <SuspendButton member={member} />}
      <RemoveButton member={member} />
    </div>
  );
}

function ResumeButton({ member, isTarget, receives }: Member) {
  if (isTarget) return <ActionButton action={{ kind: 'resume', member }} label="Resume" subject={member} />;

  const resume = () => void startAction({ kind: 'resume', member, endsPause: true }, `Resume ${member}`);
  return (
    <ConfirmButton label="Resume" subject={member} question={`End the pause of ${member}?`} onConfirm={resume}>
      <p>
        Its deliveries are turned off. If the member has paused them itself, this overrides its choice. If its
        destination passes a check, it then receives {receives}. That cannot be taken back.
      </p>
    </ConfirmButton>
  );
}

function describeRedelivery({ isTarget, standing, receives }: Member): string {
  if (standing.phase === 'suspended') return `It stays suspended. When you resume it, it receives ${receives}.`;
  if (!isTarget) return `Its deliveries stay paused. When the pause ends, it receives ${receives}.`;
  return `If it passes a check, it receives ${receives}.`;
}

function DeliverAgainButton(row: Member) {
  const { member, destination } = row;
  const deliver = () => void startAction({ kind: 'deliver-again', member }, `Deliver everything again to ${member}`);
  const question = `Deliver to ${member} again?`;
  return (
    <ConfirmButton label="Deliver again" subject={`to ${member}`} question={question} onConfirm={deliver} isPrimary>
      <p>Its destination is registered anew. {describeRedelivery(row)} No file is overwritten.</p>
      {destination?.kind === 'folder' && (
        <p>If its disk is only not mounted, mount it instead: the files would go to the empty mount point.</p>
      )}
    </ConfirmButton>
  );
}

function SuspendButton({ member }: { member: string }) {
  const suspend = ({ reason }: Fields) => void startAction({ kind: 'suspend', member, reason }, `Suspend ${member}`);
  return (
    <ConfirmButton label="Suspend" subject={member} question={`Suspend ${member}?`} onConfirm={suspend}>
      <p>It receives nothing until you resume it. Its files stay.</p>
      <label>
        Reason, which the member sees
        <input name="reason" maxLength={300} />
      </label>
    </ConfirmButton>
  );
}

function RemoveButton({ member }: { member: string }) {
  const remove = () => void startAction({ kind: 'remove-member', member }, `Remove ${member}`);
  return (
    <ConfirmButton label="Remove" subject={member} question={`Remove ${member}?`} onConfirm={remove}>
      <p>It keeps its files, and receives no more. It cannot return unless you add it again.</p>
    </ConfirmButton>
  );
}
