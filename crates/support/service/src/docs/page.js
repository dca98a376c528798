// Starts Swagger UI, with the operations in the document's sections and a filter that searches their paths and summaries.

/**
 * @typedef {{name: string, description: string, operations: string[]}} Section
 * @typedef {{$ref?: string, content?: Record<string, unknown>}} Body
 * @typedef {{operationId: string, tags?: string[], requestBody?: Body, responses: Record<string, Body>}} Operation
 * @typedef {{paths: Record<string, Record<string, Operation>>, tags?: object[], 'x-sections'?: Section[]}} ApiDocument
 */

const METHODS = ['get', 'post', 'put', 'patch', 'delete'];
const BYTES = 'application/octet-stream';

/** @type {Map<string, number>} The position of each operation in its section. */
const positions = new Map();

/**
 * Returns how specific a selector is for an operation: its id, then the longest part of its path, then its tag; 0 for no match.
 * @param {string} selector
 * @param {string} path
 * @param {Operation} operation
 * @returns {number}
 */
function specificity(selector, path, operation) {
  if (selector === operation.operationId) return Infinity;
  if (selector.startsWith('/')) return path.includes(selector) ? 1 + selector.length : 0;
  return operation.tags?.includes(selector) ? 1 : 0;
}

/**
 * Moves an operation to the section with the most specific selector.
 * @param {string} path
 * @param {Operation} operation
 * @param {Section[]} sections
 */
function place(path, operation, sections) {
  const original = { ...operation };
  let best = 0;
  for (const section of sections) {
    for (const [position, selector] of section.operations.entries()) {
      const score = specificity(selector, path, original);
      if (score <= best) continue;
      best = score;
      operation.tags = [section.name];
      positions.set(operation.operationId, position);
    }
  }
}

/**
 * Offers a text body before a file upload, and shows errors by their codes instead of with a made-up body each.
 * @param {Operation} operation
 */
function simplify({ requestBody, responses }) {
  if (requestBody?.content?.[BYTES]) {
    const { [BYTES]: bytes, ...others } = requestBody.content;
    requestBody.content = { ...others, [BYTES]: bytes };
  }
  for (const [status, response] of Object.entries(responses)) {
    if (Number(status) < 400) continue;
    delete response.$ref;
    delete response.content;
  }
}

/**
 * @param {ApiDocument} api
 * @returns {ApiDocument}
 */
function arrange(api) {
  const sections = api['x-sections'] ?? [];
  const used = new Set();
  for (const [path, methods] of Object.entries(api.paths)) {
    api.paths[path] = Object.fromEntries(METHODS.filter(it => methods[it]).map(it => [it, methods[it]]));
    for (const operation of Object.values(methods)) {
      place(path, operation, sections);
      simplify(operation);
      used.add(operation.tags?.[0]);
    }
  }
  return { ...api, tags: sections.filter(it => used.has(it.name)) };
}

/**
 * Keeps the operations that have all words of a phrase. Swagger UI's own filter only searches tags.
 * @param {any} sections Swagger UI's immutable map.
 * @param {string} phrase
 * @returns {any}
 */
function opsFilter(sections, phrase) {
  const words = phrase.toLowerCase().split(/\s+/);
  const matches = (/** @type {any} */ it) => {
    const fields = ['summary', 'operationId', 'tags'].map(name => it.getIn(['operation', name]));
    const text = JSON.stringify([it.get('method'), it.get('path'), ...fields]).toLowerCase();
    return words.every(word => text.includes(word));
  };
  return sections
    .map((/** @type {any} */ it) => it.set('operations', it.get('operations').filter(matches)))
    .filter((/** @type {any} */ it) => it.get('operations').size > 0);
}

window.onload = () => {
  const position = (/** @type {any} */ it) => positions.get(it.getIn(['operation', 'operationId'])) ?? 0;
  const updateJsonSpec = (/** @type {Function} */ update) => (/** @type {ApiDocument} */ api) => {
    window.document.title = Reflect.get(api, 'info').title;
    return update(arrange(api));
  };
  const FilterContainer = (/** @type {any} */ { layoutActions }) => ui.React.createElement('input', {
    type: 'search',
    className: 'operation-filter',
    placeholder: 'Filter by path or summary',
    'aria-label': 'Filter operations',
    onChange: (/** @type {{target: HTMLInputElement}} */ event) => layoutActions.updateFilter(event.target.value),
  });
  const ui = Reflect.get(window, 'SwaggerUIBundle')({
    // The explorer finds this line by its quotation marks, to add the prefix of a reverse proxy.
    "url": "/openapi.json",
    dom_id: '#swagger-ui',
    deepLinking: true,
    filter: true,
    tryItOutEnabled: true,
    defaultModelsExpandDepth: 0,
    validatorUrl: 'none',
    operationsSorter: (/** @type {unknown} */ a, /** @type {unknown} */ b) => position(a) - position(b),
    plugins: [{ fn: { opsFilter }, components: { FilterContainer }, statePlugins: { spec: { wrapActions: { updateJsonSpec } } } }],
  });
};
