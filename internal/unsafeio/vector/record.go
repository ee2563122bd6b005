package vector

// RecordExcess is the most room that PutRecord needs beyond the size of a record.
const RecordExcess = 1 + 64
