/** Validation of optional arguments. */

'use strict';

/**
 * Returns the options, or throws a `TypeError` unless they are an object with only these names.
 * @template {object} Options
 * @param {Options} options
 * @param {...string} names
 * @returns {Options}
 */
function checkOptions(options, ...names) {
  if (Object.prototype.toString.call(options) !== '[object Object]') {
    throw new TypeError(`expected an object of options: { ${names.join(', ')} }`);
  }
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown !== undefined) {
    throw new TypeError(`unknown option "${unknown}" (expected ${names.join(', ')})`);
  }
  return options;
}

module.exports = { checkOptions };
