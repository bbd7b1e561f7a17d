import { Stack, Stage } from 'aws-cdk-lib';
import type { PipelineBase } from 'aws-cdk-lib/pipelines';
import type { Construct, IConstruct } from 'constructs';
import type { RefusalPolicy } from '#config/aws/recovery-mark.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { addRefusal, setRefusalPolicy } from '../refusals.ts';

/** The context key that says whether the second vault's stack belongs to the `Stage` of its network. */
const CONTEXT_KEY = 'ledgerhold:second-stack';

function readChoice({ node }: Construct): 'apart' | 'together' | undefined {
  const choice: unknown = node.tryGetContext(CONTEXT_KEY);
  if (choice === undefined || choice === 'apart' || choice === 'together') return choice;
  throw new PropsInvalid(`the context ${CONTEXT_KEY} is ${JSON.stringify(choice)}`, 'Write "apart" or "together".');
}

/** The scope of the second vault's stack. A stage apart has the same `stageName`, so that a deployed stack keeps its name. */
export function chooseSecondStage(own: Stage): Stage {
  const { node, stageName, parentStage } = own;
  if (readChoice(own) !== 'apart' || parentStage === undefined) return own;

  const id = `${node.id}-Second`;
  const existing = parentStage.node.tryFindChild(id);
  return Stage.isStage(existing) ? existing : new Stage(parentStage, id, { stageName });
}

/** Recognizes a pipeline without loading that module of the CDK. */
const isPipeline = (each: IConstruct): each is PipelineBase => Symbol.for('@aws-cdk/pipelines.PipelineBase') in each;

const listDeployedPaths = ({ waves }: PipelineBase): string[] =>
  waves.flatMap(({ stages }) => stages).flatMap(({ stacks }) => stacks.map(({ constructPath }) => constructPath));

/**
 * Refuses a pipeline of another account that deploys the second vault. A pipeline synthesizes a stage when it is added,
 * so the app makes this check, and the error belongs to the pipeline's stack.
 */
export function refuseForeignPipeline(second: Stack, policy: RefusalPolicy | undefined): void {
  if (readChoice(second) === 'together') return;

  const { root, path } = second.node;
  const validate = (): string[] => {
    for (const pipeline of root.node.findAll().filter(isPipeline)) {
      if (Stack.of(pipeline).account === second.account || !listDeployedPaths(pipeline).includes(path)) continue;

      const text = `this pipeline would deploy ${second.stackName}, so whoever controls it could delete the backups in both accounts. In the context of cdk.json, write "${CONTEXT_KEY}": "apart", and deploy that stack only from the account ${second.account}. Or write "together" to accept the risk. See docs/pipelines.md.`;
      setRefusalPolicy(pipeline, policy);
      addRefusal(pipeline, 'ledgerhold:shared-pipeline', text);
    }
    return [];
  };
  root.node.addValidation({ validate });
}
