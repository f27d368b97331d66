package main

import (
	"bufio"
	"io"
)

// Commands and snapshots are sequences of records. A record is a key followed by its value.
const (
	keyBytes    = 12
	recordBytes = keyBytes + 256
)

type items map[string]string

func (m items) apply(records []byte) {
	for ; len(records) > 0; records = records[recordBytes:] {
		m[string(records[:keyBytes])] = string(records[keyBytes:recordBytes])
	}
}

func (m items) save(target io.Writer) error {
	writer := bufio.NewWriterSize(target, 1<<18)
	for key, value := range m {
		// Flush returns the first error of these writes.
		writer.WriteString(key)
		writer.WriteString(value)
	}
	return writer.Flush()
}

func (m items) restore(source io.Reader) error {
	records, err := io.ReadAll(source)
	if err != nil {
		return err
	}
	clear(m)
	m.apply(records)
	return nil
}
