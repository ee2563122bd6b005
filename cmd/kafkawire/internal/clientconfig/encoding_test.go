package clientconfig

import "testing"

func TestOnlyCommentsMayHaveAnotherEncoding(t *testing.T) {
	s, err := readProperties([]byte("# f\xfcr Tests\r\n! \xe4\r\nclient.id=\u00e4\r\n"))
	if err != nil || len(s) != 1 || s["client.id"] != "ä" {
		t.Errorf("ISO 8859-1 in comments: %q, %v", s, err)
	}
	for text, want := range map[string]string{
		"# \xe4\r\nclient.id=\xe4\r\n": "line 2 isn't UTF-8",
		"a=b\\\n  #\xe4\n":             "line 2 isn't UTF-8", // a continued line is no comment
		"\xe4=b":                       "line 1 isn't UTF-8",
		"a\x00=\x00b\x00":              "not text in UTF-8",
	} {
		_, err := readProperties([]byte(text))
		checkError(t, text, err, want)
	}
}

func TestTokenFileInUTF32IsAnError(t *testing.T) {
	inFolder(t, map[string][]byte{"saved": []byte("\xff\xfe\x00\x00a\x00\x00\x00b\x00\x00\x00")})
	_, err := firstMessage(t, oauth+endpointKey+"=file:saved")
	checkError(t, "token", err, "saved: not text in UTF-8")
}
