import { Annotations, CfnElement, CfnOutput, CfnResource, type Stack } from 'aws-cdk-lib';

/** CloudFormation's limits for a stack. */
const MAX_RESOURCES = 500;
const MAX_OUTPUTS = 200;
const MAX_BYTES = 1_000_000;
/** Above this size CDK warns, which fails `--strict`. */
const WARNING_BYTES = 800_000;
/** Rendering a template is slow. In a stack without the vault, fewer resources than this stay far below the limit. */
const MIN_RESOURCES_TO_MEASURE = 300;

const PLACE_NODES =
  "Place nodes or chains into another stack, about eight in each: `{ name, protocol, stack: new Stack(app, 'MoreNodes', { env }) }`.";

/** What to move, by what a stack contains. */
const REMEDIES = {
  construct: `${PLACE_NODES} Only the first node must stay. Give restore tests a \`testRestoreStack\`, or turn off the defaults with \`testRestoreEvery: false\` and \`probe: false\`. Move your own resources, such as databases and the roles of \`grantRestore\`, into other stacks. With a config file, use \`createStacks\`. If nothing is left to move, divide the nodes between two networks.`,
  nodes: PLACE_NODES,
  tests: 'Keep only the restore tests in this stack. If it has nothing else, divide the nodes between two networks.',
  sources:
    'Each database, service, secret and security group that Ledgerhold uses takes an output. Divide them between more stacks, with those of about 20 nodes in each, or 10 with Aurora or ECS.',
  config: 'Move the last nodes into a config with another `network`.',
};
export type StackContent = keyof typeof REMEDIES;

/** CDK has no public way to render a template, or to change the indentation of a stack that exists. */
interface StackInternals {
  _suppressTemplateIndentation?: boolean;
  _toCloudFormation(): object;
}

export const renderTemplate = (stack: Stack): object => (stack as unknown as StackInternals)._toCloudFormation();

const contents = new WeakMap<Stack, StackContent>();

/** Fails the synthesis with a remedy if CloudFormation would refuse the stack. */
export function enforceTemplateLimits(stack: Stack, content: StackContent): void {
  const known = contents.get(stack);
  // A stack with one network's databases may get another network's construct later.
  if (known === undefined || known === 'sources') contents.set(stack, content);
  if (known === undefined)
    stack.node.addValidation({ validate: () => explainExceededLimits(stack, contents.get(stack) ?? content) });
}

function explainExceededLimits(stack: Stack, content: StackContent): string[] {
  const elements = stack.node.findAll().filter((each) => CfnElement.isCfnElement(each) && each.stack === stack);
  const resources = elements.filter((each) => CfnResource.isCfnResource(each)).length;
  const outputs = elements.filter((each) => each instanceof CfnOutput).length;
  const name = stack.nested ? stack.node.path : stack.stackName;
  const describe = (used: number, unit: string, limit: number) =>
    `${name} has ${used} ${unit}, and CloudFormation allows ${limit}. ${REMEDIES[content]} See docs/fleet.md.`;

  if (outputs > MAX_OUTPUTS) return [describe(outputs, 'outputs', MAX_OUTPUTS)];
  // Ledgerhold adds nothing else to such a stack.
  if (content === 'sources') return [];
  if (resources > MAX_RESOURCES) return [describe(resources, 'resources', MAX_RESOURCES)];

  const hasVault = content === 'construct' || content === 'config';
  if (!hasVault && resources < MIN_RESOURCES_TO_MEASURE) return [];

  const bytes = compactTemplateIfLarge(stack);
  const text = describe(bytes, 'bytes in its template', MAX_BYTES);
  if (bytes > MAX_BYTES) return [text];
  if (bytes > WARNING_BYTES) {
    Annotations.of(stack).acknowledgeWarning('@aws-cdk/core:Stack.templateSize');
    Annotations.of(stack).addInfoV2('ledgerhold:template-size', text);
  }
  return [];
}

/** Removes the indentation, which is a quarter of a template. Returns the bytes that will be written. */
function compactTemplateIfLarge(stack: Stack): number {
  const internals = stack as unknown as StackInternals;
  const template = renderTemplate(stack);
  const indentedBytes = Buffer.byteLength(JSON.stringify(template, undefined, 1));
  const canCompact = internals._suppressTemplateIndentation !== undefined;
  if (indentedBytes <= WARNING_BYTES || !canCompact) return indentedBytes;

  internals._suppressTemplateIndentation = true;
  return Buffer.byteLength(JSON.stringify(template));
}
