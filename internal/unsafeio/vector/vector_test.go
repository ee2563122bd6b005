package vector

import "testing"

func TestKernelsAreNamed(t *testing.T) {
	for kernels, want := range map[Kernels]string{
		0:                          "no vector instructions",
		ChecksumAVX2:               "AVX2 for checksums",
		ChecksumAVX2 | RecordsAVX2: "AVX2 for checksums and building batches",
		ChecksumAVX512 | ChecksumAVX2 | RecordsAVX2: "AVX-512 for checksums and AVX2 for building batches",
	} {
		if got := kernels.String(); got != want {
			t.Errorf("kernels %#b are %q, want %q", uint8(kernels), got, want)
		}
	}
}

func TestOnlyRestoresTheKernels(t *testing.T) {
	before := InUse()
	Only(RecordsAVX2, func() {
		if got, want := InUse(), before&RecordsAVX2; got != want {
			t.Errorf("within Only: %v, want %v", got, want)
		}
	})
	if got := InUse(); got != before {
		t.Errorf("after Only: %v, want %v", got, before)
	}
	t.Log("using", before)
}
