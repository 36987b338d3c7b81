// The APIs that agents speak.
'use strict';

const APIS = { chat: require('./chat.js'), messages: require('./messages.js'), responses: require('./responses.js') };

module.exports = { APIS };
