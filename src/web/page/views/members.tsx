import { formatBytes } from '../../../core/text/format-bytes.ts';
import { formatCount } from '../../../core/text/format-count.ts';
import type { ViewData } from '../../../features/console/contract.ts';
import { ActionButton, ConfirmButton } from '../components/buttons.tsx';
import { Empty, Loaded, Notice, Page, Panel, Snippet } from '../components/layout.tsx';
import { SubjectProblems } from '../components/problems.tsx';
import { Meter } from '../components/run.tsx';
import { Table } from '../components/table.tsx';
import { Ago, Badge, BasisLabel, Note, Sentence, Text, TimeNote } from '../components/text.tsx';
import type { Fields } from '../form.ts';
import { formatDuration, formatNumber } from '../format.ts';
import { isAllowed, startAction, useView } from '../store.ts';
import { AddMemberButton } from './add-member.tsx';

type Member = ViewData<'members'>['members'][number];

export function MembersView() {
  const view = useView('members');
  const hasMembers = (view.value?.data.members.length ?? 0) > 0;
  return (
    <Page
      title="Members"
      tools={
        <>
          <AddMemberButton />
          {hasMembers && <ActionButton action={{ kind: 'deliver' }} label="Deliver now" isPrimary />}
        </>
      }
    >
      <Loaded view={view}>
        {({ members, unreadable, warnings, command }) => (
          <>
            {unreadable.map(({ member, problem }) => (
              <Notice key={member} tone="fail" title={`The records of ${member} cannot be read`}>
                <Sentence text={problem.message} />
                <Sentence text={problem.remedy} />
              </Notice>
            ))}
            {warnings.map((warning) => (
              <Notice key={warning} tone="warn" title={warning} />
            ))}
            <SubjectProblems
              subjects={members.filter((each) => listFaults(each).length === 0).map(({ member }) => member)}
            />
            {members.map((member) => (
              <Faults key={member.member} member={member} />
            ))}
            <Panel
              title={formatCount(members.length, 'member')}
              basis={<BasisLabel kind="recorded" />}
              command={command}
            >
              {members.length === 0 ? (
                <Empty title="No members yet">
                  <Text text="A member receives the chain’s files in its own bucket or folder: `ledgerhold members add`." />
                </Empty>
              ) : (
                <MemberTable members={members} />
              )}
            </Panel>
          </>
        )}
      </Loaded>
    </Page>
  );
}

const MemberTable = ({ members }: { members: readonly Member[] }) => (
  <Table
    rows={members}
    getKey={({ member }) => member}
    columns={[
      {
        title: 'Member',
        kind: 'wide',
        cell: ({ member }) => <strong>{member}</strong>,
        note: ({ destination }) => <Text text={formatDestination(destination)} />,
      },
      {
        title: 'State',
        cell: (member) => (
          <>
            {member.isDisabled ? <Badge tone="neutral">Disabled in the config</Badge> : <MemberState {...member} />}
            {member.check === null ? <Note>never checked</Note> : <TimeNote label="checked" at={member.check.at} />}
            <details class="note">
              <summary>
                changed <Ago at={member.at} />
              </summary>
              by {member.by}
            </details>
          </>
        ),
      },
      { title: 'Backlog', cell: (member) => (member.state === 'left' ? '–' : <MemberBacklog {...member} />) },
      {
        title: 'Delivered',
        kind: 'wide',
        cell: ({ totals, lastReceiptAt, receiptsCommand }) => (
          <>
            {formatTotals(totals)}
            {lastReceiptAt !== null && (
              <details class="note">
                <summary>
                  last receipt <Ago at={lastReceiptAt} />
                </summary>
                <Snippet text={receiptsCommand} />
              </details>
            )}
          </>
        ),
      },
      isAllowed('check') && { title: 'Actions', kind: 'wide', cell: (member) => <MemberActions member={member} /> },
    ]}
  />
);

export const formatTotals = ({ files, bytes }: Member['totals']): string =>
  `${formatCount(files, 'file')}, ${formatBytes(bytes)}`;

export function formatDestination(destination: Member['destination']): string {
  if (destination === null) return 'No destination yet';
  if (destination.kind === 'store') return destination.address;
  return destination.kind === 'folder' ? destination.path : `s3://${destination.bucket}, ${destination.region}`;
}

const STATES = {
  invited: ['unknown', 'Not ready'],
  checked: ['neutral', 'Paused'],
  active: ['good', 'Active'],
  degraded: ['warn', 'Failing'],
  suspended: ['fail', 'Suspended'],
  left: ['neutral', 'Left'],
} as const;

export const MemberState = ({ state }: Pick<Member, 'state'>) => (
  <Badge tone={STATES[state][0]}>{STATES[state][1]}</Badge>
);

export function MemberBacklog({
  behind,
  progress,
  estimateSeconds,
}: Pick<Member, 'behind' | 'progress' | 'estimateSeconds'>) {
  if (progress === null) return <span class="muted">Nothing to deliver</span>;
  const blocks = behind.reduce((sum, chain) => sum + chain.blocks, 0);
  const [since] = behind.flatMap(({ behindSince }) => behindSince ?? []).toSorted();
  const lacking =
    blocks === 0 ? 'Records are missing' : `${formatNumber(blocks)} ${blocks === 1 ? 'block' : 'blocks'} behind`;
  return (
    <>
      {since === undefined ? 'Has everything' : lacking}
      <Meter fraction={progress} label={`${Math.floor(progress * 100)} % delivered`} />
      {since !== undefined && (
        <Note>
          oldest from <Ago at={since} />
          {estimateSeconds !== null && `, about ${formatDuration(estimateSeconds)} left`}
        </Note>
      )}
    </>
  );
}

type MemberFaults = Pick<Member, 'member' | 'state' | 'fault' | 'check' | 'retry'>;

const listFaults = ({ state, fault, check }: MemberFaults) =>
  state === 'left' ? [] : [fault ?? [], check?.faults.filter(({ name }) => name !== fault?.name) ?? []].flat();

const describeFault = ({ member, state }: MemberFaults): string =>
  state === 'suspended' ? `Deliveries to ${member} are suspended` : `Deliveries to ${member} have a problem`;

export function Faults({ member }: { member: MemberFaults }) {
  const { state, retry } = member;
  return (
    <>
      {listFaults(member).map(({ name, message, remedy }) => (
        <Notice key={name} tone={state === 'degraded' ? 'warn' : 'fail'} title={describeFault(member)}>
          <Sentence text={message} />
          <Sentence text={remedy} />
          <Note>Error code: {name}</Note>
          {retry !== null && (
            <Note>
              Next try <Ago at={retry.at} />, after {formatCount(retry.failures, 'failure')} in a row
            </Note>
          )}
        </Notice>
      ))}
    </>
  );
}

function MemberActions({ member: { member, state, destination } }: { member: Member }) {
  if (state === 'left' || destination === null) return <>–</>;
  const isReceiving = state === 'active' || state === 'degraded';
  const suspend = ({ reason }: Fields) => void startAction({ kind: 'suspend', member, reason }, `Suspend ${member}`);
  return (
    <div class="buttons">
      <ActionButton action={{ kind: 'check', member }} label="Check" subject={member} />
      {isReceiving && <ActionButton action={{ kind: 'deliver', member }} label="Deliver" subject={`to ${member}`} />}
      {!isReceiving && <ActionButton action={{ kind: 'resume', member }} label="Resume" subject={member} />}
      {state !== 'suspended' && (
        <ConfirmButton label="Suspend" subject={member} question={`Suspend ${member}?`} onConfirm={suspend}>
          <p>It receives nothing until you resume it. Its files stay.</p>
          <label>
            Reason, which the member sees
            <input name="reason" maxLength={300} />
          </label>
        </ConfirmButton>
      )}
    </div>
  );
}
