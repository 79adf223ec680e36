/**
 * A persistent (immutable) sorted map: setting a key returns a new map and leaves the old one
 * unchanged. So a snapshot of the whole state is just a reference, and can be serialized while
 * commands continue. An update copies only the path from the root to the key, about twenty nodes
 * for a hundred thousand keys, and shares the rest.
 *
 * It is a weight-balanced binary search tree (Nievergelt and Reingold, 1972): no subtree has more
 * than three times as many keys as its sibling. Every node stores the size of its subtree. The keys
 * are sorted, so a prefix scan skips all keys without the prefix.
 */
export interface SortedMap<Value> {
  readonly size: number;
  readonly key: string;
  readonly value: Value;
  readonly left: Tree<Value>;
  readonly right: Tree<Value>;
}

/** A map that may be empty (null). */
export type Tree<Value> = SortedMap<Value> | null;

/** The maximum size ratio between two sibling subtrees. */
const MAX_SIZE_RATIO = 3;
/**
 * Rebalancing needs a double rotation if the heavier child's inner subtree is at least this many
 * times as large as its outer subtree.
 */
const DOUBLE_ROTATION_RATIO = 2;

/** Returns the number of keys. */
export function sizeOf(tree: Tree<unknown>): number {
  return tree?.size ?? 0;
}

/** Returns the value of a key; undefined if there is no such key. */
export function getValue<Value>(tree: Tree<Value>, key: string): Value | undefined {
  let node = tree;
  while (node !== null && node.key !== key) node = key < node.key ? node.left : node.right;
  return node?.value;
}

/** Returns a new map in which `key` has this value. */
export function withKey<Value>(tree: Tree<Value>, key: string, value: Value): SortedMap<Value> {
  if (tree === null) return makeNode(key, value, null, null);
  const { left, right } = tree;
  if (key < tree.key) return rebalance(tree, withKey(left, key, value), right);
  if (key > tree.key) return rebalance(tree, left, withKey(right, key, value));
  return makeNode(key, value, left, right);
}

/** Returns a new map without `key`. */
export function withoutKey<Value>(tree: Tree<Value>, key: string): Tree<Value> {
  if (tree === null) return null;
  const { left, right } = tree;
  if (key < tree.key) return rebalance(tree, withoutKey(left, key), right);
  if (key > tree.key) return rebalance(tree, left, withoutKey(right, key));
  if (left === null || right === null) return left ?? right;
  const next = leftmost(right);
  return rebalance(next, left, withoutKey(right, next.key));
}

/** Yields keys and values in order, starting at the first key that is not less than `from`. */
export function* entriesFrom<Value>(tree: Tree<Value>, from = ''): Generator<[string, Value]> {
  const stack: SortedMap<Value>[] = [];
  let node = tree;
  for (;;) {
    while (node !== null) {
      if (node.key >= from) stack.push(node);
      node = node.key < from ? node.right : node.left;
    }
    const next = stack.pop();
    if (next === undefined) return;
    yield [next.key, next.value];
    node = next.right;
  }
}

/** Counts the keys with this prefix. */
export function countWithPrefix(tree: Tree<unknown>, prefix: string): number {
  const before = countWhile(tree, (key) => key < prefix);
  return countWhile(tree, (key) => key < prefix || key.startsWith(prefix)) - before;
}

/** Counts the keys that satisfy `matches`. All such keys must sort before all other keys. */
function countWhile(tree: Tree<unknown>, matches: (key: string) => boolean): number {
  let count = 0;
  let node = tree;
  while (node !== null) {
    const isMatch = matches(node.key);
    if (isMatch) count += sizeOf(node.left) + 1;
    node = isMatch ? node.right : node.left;
  }
  return count;
}

function makeNode<Value>(
  key: string,
  value: Value,
  left: Tree<Value>,
  right: Tree<Value>,
): SortedMap<Value> {
  return { size: sizeOf(left) + 1 + sizeOf(right), key, value, left, right };
}

/** Joins two subtrees under a key after one has gained or lost a key. Rotates if necessary. */
function rebalance<Value>(
  { key, value }: SortedMap<Value>,
  left: Tree<Value>,
  right: Tree<Value>,
): SortedMap<Value> {
  const leftSize = sizeOf(left);
  const rightSize = sizeOf(right);
  const isSmall = leftSize + rightSize <= 1;
  if (!isSmall && right !== null && rightSize > MAX_SIZE_RATIO * leftSize) {
    if (right.left === null || sizeOf(right.left) < DOUBLE_ROTATION_RATIO * sizeOf(right.right)) {
      return makeNode(right.key, right.value, makeNode(key, value, left, right.left), right.right);
    }
    const outer = makeNode(right.key, right.value, right.left.right, right.right);
    return makeNode(
      right.left.key,
      right.left.value,
      makeNode(key, value, left, right.left.left),
      outer,
    );
  }
  if (!isSmall && left !== null && leftSize > MAX_SIZE_RATIO * rightSize) {
    if (left.right === null || sizeOf(left.right) < DOUBLE_ROTATION_RATIO * sizeOf(left.left)) {
      return makeNode(left.key, left.value, left.left, makeNode(key, value, left.right, right));
    }
    const outer = makeNode(left.key, left.value, left.left, left.right.left);
    return makeNode(
      left.right.key,
      left.right.value,
      outer,
      makeNode(key, value, left.right.right, right),
    );
  }
  return makeNode(key, value, left, right);
}

function leftmost<Value>(tree: SortedMap<Value>): SortedMap<Value> {
  let node = tree;
  while (node.left !== null) node = node.left;
  return node;
}
