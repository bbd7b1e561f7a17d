import { useState } from 'preact/hooks';
import { formatBytes } from '../../../core/text/format-bytes.ts';
import type { ViewData } from '../../../features/console/contract.ts';
import { ActionButton, ConfirmButton, DownloadButton } from '../components/buttons.tsx';
import { Empty, Fact, Facts, Loaded, Notice, Page, Panel, Snippet } from '../components/layout.tsx';
import { Table } from '../components/table.tsx';
import { Ago, Badge, BasisLabel, Note, Text, When } from '../components/text.tsx';
import { handleSubmit } from '../form.ts';
import { formatNumber, formatNumberRange } from '../format.ts';
import { isAllowed, startAction, state, useView } from '../store.ts';
import { Faults, formatDestination, formatTotals, MemberBacklog, MemberState } from './members.tsx';

type Copy = ViewData<'copy'>;
type OwnStatus = NonNullable<Copy['status']>;

export function CopyView() {
  const view = useView('copy');
  return (
    <Page title="My copy">
      <Loaded view={view}>
        {(copy) => {
          const { status, next, needsAttention } = copy;
          const isRegistered = status !== null && status.destination !== null;
          return (
            <>
              {status !== null && <Faults member={status} />}
              {next !== null && (
                <Notice tone={needsAttention ? 'warn' : 'info'} title={next.text}>
                  {next.command !== null && <Snippet text={next.command} />}
                </Notice>
              )}
              {isRegistered && <Deliveries status={status} command={copy.commands.status} />}
              {isRegistered && <Verification copy={copy} />}
              {isRegistered && (
                <Files version={`${status.totals.objects} ${status.behind.map(({ head }) => head).join()}`} />
              )}
              <Bucket copy={copy} />
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

function Deliveries({ status, command }: { status: OwnStatus; command: string }) {
  const { destination, check, checkWanted, totals, lastReceiptAt, environmentBackupTarget } = status;
  const tools = status.state !== 'left' && (
    <>
      <ActionButton action={{ kind: 'check-copy' }} label="Check bucket" />
      {environmentBackupTarget ? (
        <ActionButton action={{ kind: 'pause-copy' }} label="Pause deliveries" />
      ) : (
        <ActionButton action={{ kind: 'resume-copy' }} label="Start deliveries" isPrimary />
      )}
      {isAllowed('leave') && (
        <ConfirmButton
          label="Leave"
          question="Leave the network?"
          onConfirm={() => void startAction({ kind: 'leave' }, 'Leave')}
        >
          <p>You keep your files, and receive no more. You can register again.</p>
        </ConfirmButton>
      )}
    </>
  );
  const checkResult = check?.faults.length === 0 ? 'Passed' : <Badge tone="fail">Failed</Badge>;
  return (
    <Panel title="Deliveries" basis={<BasisLabel kind="recorded" />} tools={tools} command={command}>
      <Facts>
        <Fact label="State">
          <MemberState state={status.state} />
        </Fact>
        <Fact label="Bucket">
          <Text text={formatDestination(destination)} />
        </Fact>
        <Fact label="Last check">
          {checkWanted || check === null ? <Badge tone="active">Waiting</Badge> : checkResult}
          <Note>{check !== null && <Ago at={check.at} />}</Note>
        </Fact>
        <Fact label="Backlog">{status.state === 'left' ? '–' : <MemberBacklog {...status} />}</Fact>
        <Fact label="Delivered">
          {formatTotals(totals)}
          <Note>{lastReceiptAt !== null && <Ago at={lastReceiptAt} />}</Note>
        </Fact>
      </Facts>
    </Panel>
  );
}

const VERIFICATION_TONES = { proven: 'ok', violated: 'fail', unknown: 'unknown' } as const;

function VerificationBasis({ verification }: Pick<Copy, 'verification'>) {
  if (verification?.status === 'violated') return <Badge tone="fail">Failed verification</Badge>;
  return <BasisLabel kind={verification?.status === 'proven' ? 'verified' : 'unknown'} at={verification?.at} />;
}

function Verification({ copy: { verification, commands } }: { copy: Copy }) {
  const hasKey = (state.value.value?.keys.length ?? 0) > 0;
  return (
    <Panel
      title="Verification"
      basis={<VerificationBasis verification={verification} />}
      tools={<ActionButton action={{ kind: 'verify-copy' }} label="Verify my copy" />}
      command={commands.verify}
    >
      <div class="padded">
        {verification !== null && <Badge tone={VERIFICATION_TONES[verification.status]}>{verification.message}</Badge>}
        <p class="muted">
          Everything else on this page is the operator’s word. Verifying reads every file in your bucket, and checks it
          against the operator’s public key.{' '}
          {!hasKey && <Text text="Give that key with `--public-key`. Do not take it from the bucket." />}
        </p>
      </div>
    </Panel>
  );
}

/** Listing reads the whole history, so it is repeated only when `version` changes. */
function Files({ version }: { version: string }) {
  return (
    <Loaded view={useView('files', { version }, { isPolled: false })} isStatic>
      {({ files, total, command }) => (
        <Panel
          title="Files"
          basis={<BasisLabel kind="recorded" />}
          tools={
            total > files.length && (
              <Note>
                The newest {files.length} of {formatNumber(total)}
              </Note>
            )
          }
          command={command}
        >
          {files.length === 0 ? (
            <Empty title="No files yet">The operator has not backed up any block of your chains.</Empty>
          ) : (
            <Table
              rows={files}
              getKey={({ key }) => key}
              columns={[
                {
                  title: 'Blocks',
                  kind: 'wide',
                  cell: ({ firstBlock, lastBlock }) => <strong>{formatNumberRange(firstBlock, lastBlock)}</strong>,
                  note: ({ key }) => <Text text={key} />,
                },
                { title: 'Sealed', cell: ({ sealedAt }) => <When at={sealedAt} /> },
                {
                  title: 'Delivery',
                  cell: ({ delivered }) => (delivered ? 'Delivered' : <span class="muted">Not yet</span>),
                },
                { title: 'Size', kind: 'number', cell: ({ size }) => formatBytes(size) },
              ]}
            />
          )}
        </Panel>
      )}
    </Loaded>
  );
}

const TEMPLATES = {
  cloudformation: 'CloudFormation',
  terraform: 'Terraform',
  cdk: 'AWS CDK',
  json: 'Bucket policy only',
};

function Bucket({ copy: { status, commands } }: { copy: Copy }) {
  const registered = status?.destination?.kind === 'bucket' ? status.destination : undefined;
  const [kind, setKind] = useState('cloudformation');
  const [bucket, setBucket] = useState(registered?.bucket ?? '');
  const register = handleSubmit(({ region = '', kmsKey, again }) => {
    const destination = { bucket, region, kmsKey, ...(again !== undefined && { again: true }) };
    void startAction({ kind: 'register-copy', destination }, 'Register the bucket');
  });
  return (
    <Panel title={registered === undefined ? 'Set up your bucket' : 'Change your bucket'} command={commands.register}>
      <form onSubmit={register}>
        <ol class="steps">
          <li>
            Create a bucket in your own account. The template lets the operator add files, and nothing else.
            <div class="fields">
              <label>
                Bucket name
                <input value={bucket} onInput={({ currentTarget }) => setBucket(currentTarget.value.trim())} required />
              </label>
              <label>
                Template for
                <select value={kind} onChange={({ currentTarget }) => setKind(currentTarget.value)}>
                  {Object.entries(TEMPLATES).map(([value, label]) => (
                    <option key={value} value={value}>
                      {label}
                    </option>
                  ))}
                </select>
              </label>
              <DownloadButton view="template" query={{ kind, bucket: bucket || undefined }} label="Download template" />
            </div>
          </li>
          <li>
            Register it. It is checked before the first delivery.
            {isAllowed('register-copy') ? (
              <div class="fields">
                <label>
                  Region
                  <input name="region" defaultValue={registered?.region ?? ''} placeholder="eu-central-1" required />
                </label>
                <label>
                  KMS key ARN, if it has one
                  <input name="kmsKey" defaultValue={registered?.kmsKey ?? ''} />
                </label>
                {registered !== undefined && (
                  <label class="choice">
                    <input type="checkbox" name="again" /> Deliver everything again
                  </label>
                )}
                <button type="submit" class={registered === undefined ? 'primary' : undefined}>
                  Register
                </button>
              </div>
            ) : (
              <p class="muted">
                <Text text="Use the command below, or start the console with `--allow-actions`." />
              </p>
            )}
          </li>
        </ol>
      </form>
    </Panel>
  );
}
